package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"filippo.io/age"

	"balsa/internal/textfile"
	"balsa/log/vfs"
)

// key is the content of an identity file. The first identity encrypts, and all of them decrypt.
type key struct {
	file        string
	identities  []age.Identity
	recipient   age.Recipient
	fingerprint string
	headSize    int64 // the size of the header and the nonce of each file for recipient
}

func readKey(file string) (*key, error) {
	text, err := vfs.OS{}.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the key: %w: name a file that `age-keygen -o FILE` wrote", err)
	}
	k, err := parseKey(string(text))
	if err != nil {
		return nil, fmt.Errorf("key file %s: %w: want a line AGE-SECRET-KEY-…, as `age-keygen -o FILE` writes it", file, err)
	}
	k.file = file
	return k, nil
}

func parseKey(text string) (*key, error) {
	lines := strings.Split(textfile.Decode(text), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
		if strings.HasPrefix(lines[i], "age1") {
			return nil, fmt.Errorf("line %d is a public key, which cannot decrypt", i+1)
		}
	}
	identities, err := age.ParseIdentities(strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		return nil, err
	}
	var recipient interface {
		age.Recipient
		fmt.Stringer
	}
	switch first := identities[0].(type) {
	case *age.X25519Identity:
		recipient = first.Recipient()
	case *age.HybridIdentity:
		recipient = first.Recipient()
	default:
		return nil, fmt.Errorf("the first identity has the unknown type %T", first)
	}
	var head bytes.Buffer
	if _, err := age.Encrypt(&head, recipient); err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(recipient.String()))
	return &key{
		identities: identities, recipient: recipient,
		fingerprint: hex.EncodeToString(sum[:8]), headSize: int64(head.Len()),
	}, nil
}

// covers reports whether k encrypts as other does, and decrypts everything that other decrypts. Nil
// means no encryption.
func (k *key) covers(other *key) bool {
	if k == nil || other == nil {
		return k == other
	}
	for _, wanted := range other.identities {
		if !slices.ContainsFunc(k.identities, func(id age.Identity) bool { return fmt.Sprint(id) == fmt.Sprint(wanted) }) {
			return false
		}
	}
	return k.fingerprint == other.fingerprint
}
