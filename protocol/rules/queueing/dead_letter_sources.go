package queueing

// MaxSources limits the names in one Sources. Any number of groups can share a dead-letter topic.
const MaxSources = 20

// Sources names the share groups whose dead letters go to a topic, as far as the client may
// describe them.
type Sources struct {
	Queues []string `json:"queues,omitempty"` // groups that have the name of their queue
	Groups []string `json:"groups,omitempty"` // other groups
	More   bool     `json:"more,omitzero"`    // there are more than MaxSources
}
