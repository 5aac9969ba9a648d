package metadata

// Secret is data that must not be shown. As text it is always "[hidden]", so it cannot get into a
// log or an error message by accident.
type Secret []byte

const hidden = "[hidden]"

// String returns a placeholder.
func (Secret) String() string { return hidden }

// GoString returns a placeholder.
func (Secret) GoString() string { return hidden }

// MarshalText returns a placeholder, for logs in JSON.
func (Secret) MarshalText() ([]byte, error) { return []byte(hidden), nil }
