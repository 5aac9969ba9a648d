package recordcmd

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/internal/jsonform"
	"balsa/protocol/client/schemas"
)

// givenRecord is a [JSON] record of the input. Its key and value may be any JSON. A string is sent
// without its quotes, everything else as it is written.
type givenRecord struct {
	JSON
	Key       jsontext.Value `json:"key"`
	Value     jsontext.Value `json:"value"`
	Timestamp givenTime      `json:"timestamp"` // zero: now
	Partition *int32         `json:"partition"`
	Headers   givenHeaders   `json:"headers"`

	// Fields that the queue commands print besides the record. They are ignored.
	Receipt, Deliveries, From, Group, Reason, Died any
	LockedUntil                                    any `json:"locked_until"`
	LastError                                      any `json:"last_error"`
	Status                                         any
}

// givenTime is a number of milliseconds since 1970, or a time in a string.
type givenTime struct{ at time.Time }

// UnmarshalJSON implements [json.Unmarshaler].
func (t *givenTime) UnmarshalJSON(raw []byte) error {
	if raw[0] != '"' {
		var millis *int64
		if err := json.Unmarshal(raw, &millis); err != nil {
			return fmt.Errorf("timestamp %s is neither milliseconds since 1970 nor a time in quotes", raw)
		}
		if millis != nil {
			t.at = time.UnixMilli(*millis)
		}
		return nil
	}
	var err error
	if t.at, err = human.Time(string(textOfJSON(raw)), time.Now(), human.Past); err != nil {
		return fmt.Errorf("timestamp %w", err)
	}
	return nil
}

// givenHeaders is a list of [jsonHeader], or an object of names and values.
type givenHeaders []kgo.RecordHeader

// UnmarshalJSONFrom implements [json.UnmarshalerFrom].
func (h *givenHeaders) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	switch decoder.PeekKind() {
	case '{':
		return h.fromObject(decoder)
	case '"', '0', 't', 'f':
		return errors.New(`headers must be an object, or a list of {"key": ..., "value": ...}`)
	}
	var list []jsonHeader
	err := json.UnmarshalDecode(decoder, &list)
	for _, given := range list {
		header := kgo.RecordHeader{Key: given.Key + string(given.KeyBase64), Value: given.ValueBase64}
		if given.Value != nil {
			header.Value = []byte(*given.Value)
		}
		*h = append(*h, header)
	}
	return err
}

// fromObject reads the members one by one, because a map would lose their order.
func (h *givenHeaders) fromObject(decoder *jsontext.Decoder) error {
	_, _ = decoder.ReadToken() // the brace that the caller has seen
	for {
		name, err := decoder.ReadToken()
		if err != nil || name.Kind() == '}' {
			return err
		}
		key := name.String()
		value, err := decoder.ReadValue()
		if err != nil {
			return err
		}
		*h = append(*h, kgo.RecordHeader{Key: key, Value: textOfJSON(value.Clone())})
	}
}

// lineOrigin is the place from which a record was read, and how it was decoded.
type lineOrigin struct {
	Topic     string
	Partition int32 // -1: the line names none, or it is a message of a queue
	Offset    int64

	Key, Value partEncoding
}

// parseJSON reads a line of `balsa consume -o json`. The record has no topic and no partition.
func parseJSON(line []byte) (*kgo.Record, lineOrigin, error) {
	var given givenRecord
	decoder := jsontext.NewDecoder(bytes.NewBuffer(line), jsonform.Lenient, json.RejectUnknownMembers(true))
	if err := json.UnmarshalDecode(decoder, &given); err != nil {
		return nil, lineOrigin{}, jsonMistake(err)
	}
	if _, err := decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, lineOrigin{}, errors.New("more follows the record")
	}
	if given.Value == nil && given.ValueBase64 == nil {
		return nil, lineOrigin{}, errors.New(`no value; a record that deletes its key has "value": null`)
	}
	record := &kgo.Record{Key: given.KeyBase64, Value: given.ValueBase64, Headers: given.Headers, Timestamp: given.Timestamp.at, Partition: -1}
	if record.Key == nil {
		record.Key = textOfJSON(given.Key)
	}
	if record.Value == nil {
		record.Value = textOfJSON(given.Value)
	}
	rawKey := given.KeyBase64 != nil || given.KeyError != "" && isUnedited(given.Key, record, schemas.Key)
	rawValue := given.ValueBase64 != nil || given.ValueError != "" && isUnedited(given.Value, record, schemas.Value)
	from := lineOrigin{
		Topic: given.Topic, Partition: -1, Offset: given.Offset,
		Key:   partEncoding{given.KeySchema, rawKey, given.KeyStored},
		Value: partEncoding{given.ValueSchema, rawValue, nil},
	}
	if given.Partition != nil && given.Receipt == nil && given.Reason == nil {
		from.Partition = *given.Partition
	}
	return record, from, nil
}

// isUnedited reports whether a part that could not be decoded is still as it was printed: a string
// whose schema id is in its prefix or in a header. Anything else is JSON that the user has put there.
func isUnedited(given jsontext.Value, record *kgo.Record, part schemas.Part) bool {
	return bytes.HasPrefix(given, []byte(`"`)) && part.HasID(record)
}

// jsonMistake names the field that is wrong, without the names of Go's types.
func jsonMistake(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON ends too early")
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("not JSON: %w", syntax.Err)
	}
	wrong := jsonform.MistakeOf(err)
	switch {
	case wrong == nil:
		return err
	case len(wrong.Path) == 0:
		return fmt.Errorf("want a JSON object, not JSON of type %s", wrong.Type)
	}
	field := wrong.Path[len(wrong.Path)-1]
	if errors.Is(err, json.ErrUnknownName) {
		return fmt.Errorf("unknown field %q", field)
	}
	if _, err := strconv.Atoi(field); err == nil { // an index in the only list
		field = "a header"
	}
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return fmt.Errorf("%s is not base64", field)
	}
	return cmp.Or(wrong.Err, fmt.Errorf("%s cannot be JSON of type %s", field, wrong.Type))
}

// textOfJSON returns the content of a JSON string, nil for null, and other JSON as it is written.
func textOfJSON(raw jsontext.Value) []byte {
	var text *string
	if err := json.Unmarshal(raw, &text, jsonform.Lenient); err != nil {
		return raw
	}
	if text == nil {
		return nil
	}
	return []byte(*text)
}
