package queueing

import (
	"encoding/json/v2"

	"balsa/internal/jsonform"
)

// DeletedGroups names the groups of a queue that is being deleted. The metadata does not know them.
type DeletedGroups struct {
	Own    []string `json:"own,omitempty"`    // they read nothing else, and lose all their configs
	Others []string `json:"others,omitempty"` // they lose their filter and their pause for the queue
}

// ParseDeletedGroups reads the value of tagged.Groups. It is empty if that is missing or malformed.
func ParseDeletedGroups(value []byte) (g DeletedGroups) {
	if json.Unmarshal(value, &g, jsonform.Lenient) != nil {
		return DeletedGroups{}
	}
	return g
}
