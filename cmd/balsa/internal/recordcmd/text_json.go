package recordcmd

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/protocol/client/schemas"
)

// givenRecord is a [JSON] record of the input. Its key and value may be any JSON. A string is sent
// without its quotes, everything else as it is written.
type givenRecord struct {
	JSON
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
	Timestamp givenTime       `json:"timestamp"` // zero: now
	Partition *int32          `json:"partition"`
	Headers   givenHeaders    `json:"headers"`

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

// UnmarshalJSON implements [json.Unmarshaler].
func (h *givenHeaders) UnmarshalJSON(raw []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	switch raw[0] {
	case '{':
		return h.fromObject(decoder)
	case '[', 'n':
	default:
		return errors.New(`headers must be an object, or a list of {"key": ..., "value": ...}`)
	}
	var list []jsonHeader
	err := decoder.Decode(&list)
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
func (h *givenHeaders) fromObject(decoder *json.Decoder) error {
	if _, err := decoder.Token(); err != nil {
		return err
	}
	for decoder.More() {
		name, err := decoder.Token()
		var value json.RawMessage
		if err == nil {
			err = decoder.Decode(&value)
		}
		if err != nil {
			return err
		}
		*h = append(*h, kgo.RecordHeader{Key: fmt.Sprint(name), Value: textOfJSON(value)})
	}
	return nil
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
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&given); err != nil {
		return nil, lineOrigin{}, jsonMistake(err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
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
func isUnedited(given json.RawMessage, record *kgo.Record, part schemas.Part) bool {
	return bytes.HasPrefix(given, []byte(`"`)) && part.HasID(record)
}

// jsonMistake names the field that is wrong, without the names of Go's types.
func jsonMistake(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return fmt.Errorf("want a JSON object, not JSON of type %s", wrong.Value)
		}
		field := wrong.Field[strings.LastIndexByte(wrong.Field, '.')+1:]
		if _, err := strconv.Atoi(field); err == nil { // an index in the only list
			field = "a header"
		}
		if _, ok := errors.AsType[base64.CorruptInputError](err); ok {
			return fmt.Errorf("%s is not base64", field)
		}
		return fmt.Errorf("%s cannot be JSON of type %s", field, wrong.Value)
	}
	if wrong, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("not JSON: %w", wrong)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON ends too early")
	}
	return errors.New(strings.TrimPrefix(err.Error(), "json: "))
}

// textOfJSON returns the content of a JSON string, nil for null, and other JSON as it is written.
func textOfJSON(raw json.RawMessage) []byte {
	var text *string
	if err := json.Unmarshal(raw, &text); err != nil {
		return raw
	}
	if text == nil {
		return nil
	}
	return []byte(*text)
}
