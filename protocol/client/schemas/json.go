package schemas

import "balsa/protocol/rules/schemadef"

// jsonCodec is the codec of a JSON Schema. Only writers validate, as in Confluent's clients.
type jsonCodec struct{ validator *schemadef.Validator }

func (jsonCodec) decode(payload []byte, _ string) ([]byte, error) {
	return schemadef.CompactJSON(payload)
}

func (c jsonCodec) encode(text []byte, _ string) ([]byte, error) {
	if err := c.validator.Check(text); err != nil {
		return nil, err
	}
	return schemadef.CompactJSON(text)
}
