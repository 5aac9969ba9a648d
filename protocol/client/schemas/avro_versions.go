package schemas

import "bytes"

const avroVersionsDoubt = "its references have two versions of one type; " +
	"Confluent's Java client uses the first, and its Python client the last"

// avroVersions is the codec of an Avro schema whose references have several versions of one type.
// A record does not say which version its writer has used, so the first one that fits counts.
type avroVersions struct{ first, last codec }

func (c avroVersions) decode(payload []byte, _ string) ([]byte, error) {
	text, _, err := c.decodeBoth(payload)
	return text, err
}

// decodeBoth also says whether the other version gives another value.
func (c avroVersions) decodeBoth(payload []byte) (text []byte, ambiguous bool, err error) {
	text, err = c.first.decode(payload, "")
	other, otherErr := c.last.decode(payload, "")
	if err != nil && otherErr == nil {
		return other, false, nil
	}
	return text, otherErr == nil && !bytes.Equal(text, other), err
}

func (c avroVersions) encode(text []byte, _ string) ([]byte, error) {
	payload, err := c.first.encode(text, "")
	if err != nil {
		if other, otherErr := c.last.encode(text, ""); otherErr == nil {
			return other, nil
		}
	}
	return payload, err
}
