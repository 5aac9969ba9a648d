package queueing

// ConfigRole is the topic config by which an operator says whether a queue behind a dead-letter
// exchange holds dead letters.
const ConfigRole = "queue.role"

// The values of ConfigRole.
const (
	RoleAuto        = "auto" // the topology decides
	RoleDeadLetters = "dead-letters"
	RoleWork        = "work"
)
