package registering

import "encoding/json/jsontext"

// Reference names a version of a subject that a schema uses.
type Reference struct {
	Name    string `json:"name"` // in the text of the schema
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Schema is the object of Confluent's API, for requests and answers. Each call uses some of the fields.
type Schema struct {
	Subject    string         `json:"subject,omitempty"`
	Version    int32          `json:"version,omitzero"`
	ID         int32          `json:"id,omitzero"`
	GUID       string         `json:"guid,omitempty"`
	Type       string         `json:"schemaType,omitempty"` // empty: AVRO
	References []Reference    `json:"references,omitempty"`
	Metadata   jsontext.Value `json:"metadata,omitempty"`
	RuleSet    jsontext.Value `json:"ruleSet,omitempty"`
	Schema     string         `json:"schema,omitempty"`
	Deleted    bool           `json:"deleted,omitzero"`
}

// AcceptsUnknown is the header by which a client says that it ignores unknown fields. Older clients for Java
// fail at them, so only a client with this header gets GUIDs.
const AcceptsUnknown = "Confluent-Accept-Unknown-Properties"

// The paths that only balsa has. Both take a Schema by POST, and need the right Alter on the cluster.
const (
	// ImportPath stores one version of another registry as it is, in any mode. The answer is Imported.
	ImportPath = "/balsa/import"
	// ReservePath makes all later new ids greater than the Schema's ID.
	ReservePath = "/balsa/reserve"
)

// Imported is the answer at ImportPath.
type Imported struct {
	Changed bool `json:"changed"` // false: the registry had the version already
}
