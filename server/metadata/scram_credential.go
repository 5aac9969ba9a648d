package metadata

// The SCRAM mechanisms, with Kafka's numbers.
const (
	SCRAMSHA256 int8 = 1
	SCRAMSHA512 int8 = 2
)

// SCRAMCredential lets a broker check a user's password without knowing it (RFC 5802). The password
// cannot be computed from the credential. But anybody with the credential can pretend to be the
// broker.
type SCRAMCredential struct {
	Salt       Secret
	StoredKey  Secret
	ServerKey  Secret
	Iterations int32
}
