package sasl

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"fmt"
	"hash"
)

// Credential is what a server keeps of a password for one SCRAM mechanism (RFC 5802). It is enough
// to check the password, but does not contain it.
type Credential struct {
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
	Iterations int
}

// hashOf returns the hash function of a SCRAM mechanism.
func hashOf(mechanism string) func() hash.Hash {
	if mechanism == SCRAMSHA512 {
		return sha512.New
	}
	return sha256.New
}

func hmacOf(h func() hash.Hash, key, data []byte) []byte {
	mac := hmac.New(h, key)
	mac.Write(data)
	return mac.Sum(nil)
}

// SaltedCredential returns the credential of a salted password. AlterUserScramCredentials contains
// the password in this form.
func SaltedCredential(mechanism string, salted, salt []byte, iterations int) Credential {
	h := hashOf(mechanism)
	digest := h()
	digest.Write(hmacOf(h, salted, []byte("Client Key")))
	return Credential{
		Salt: salt, Iterations: iterations, StoredKey: digest.Sum(nil),
		ServerKey: hmacOf(h, salted, []byte("Server Key")),
	}
}

// NewCredential returns the credential of a password. Like Kafka's tools, it takes the bytes of the
// password as they are, without SASLprep.
func NewCredential(mechanism, password string, salt []byte, iterations int) (Credential, error) {
	h := hashOf(mechanism)
	salted, err := pbkdf2.Key(h, password, salt, iterations, h().Size())
	if err != nil {
		return Credential{}, fmt.Errorf("hash password for %s: %w", mechanism, err)
	}
	return SaltedCredential(mechanism, salted, salt, iterations), nil
}

// matches says whether c is the credential of a password. Its time does not depend on the password.
func (c Credential) matches(mechanism, password string) bool {
	other, err := NewCredential(mechanism, password, c.Salt, c.Iterations)
	return err == nil && hmac.Equal(other.StoredKey, c.StoredKey)
}

// The salt and the iterations of a decoy if there are no users. Kafka's tools and balsa's use the
// same iterations unless they are told otherwise.
const (
	defaultSaltLength = 24
	defaultIterations = 4096
)

// decoy returns a credential for a user who does not exist. No password matches it. For one name it
// is always the same, as that of a real user is, and it looks like the credential of some real user.
// So the answer to a client's first message does not tell that the user is unknown.
func (s *Server) decoy(user, mechanism string) Credential {
	seed := hmacOf(sha512.New, s.config.Secret(), []byte(mechanism+"\x00"+user))
	model, ok := s.config.Users.Sample(mechanism, binary.BigEndian.Uint64(seed))
	if !ok {
		model = Credential{Salt: make([]byte, defaultSaltLength), Iterations: defaultIterations}
	}
	return Credential{
		Salt: saltLike(model.Salt, seed[8:]), Iterations: model.Iterations,
		StoredKey: make([]byte, hashOf(mechanism)().Size()),
	}
}

// saltLike returns a salt that is made of seed and looks like model. Kafka's tools make salts of
// lower-case letters and digits, others take any bytes.
func saltLike(model, seed []byte) []byte {
	const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz"
	text := len(model) > 0 && len(bytes.Trim(model, alphabet)) == 0
	salt := make([]byte, len(model))
	for i := range salt {
		salt[i] = seed[i%len(seed)]
		if text {
			salt[i] = alphabet[int(salt[i])%len(alphabet)]
		}
	}
	return salt
}
