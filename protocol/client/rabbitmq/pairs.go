package rabbitmq

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"

	"balsa/internal/jsonform"
	"balsa/protocol/amqp"
)

// ParsePairs reads arguments or headers that people have typed as NAME=VALUE. A value that is JSON has
// that type, and any other value is a string.
func ParsePairs(pairs []string) (amqp.Table, error) {
	fields := map[string]any{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if _, twice := fields[name]; !ok || twice {
			return nil, fmt.Errorf("%q: want NAME=VALUE, each name once", pair)
		}
		if fields[name] = value; jsontext.Value(value).IsValid(jsonform.Lenient) {
			fields[name] = jsontext.Value(value)
		}
	}
	var table Arguments
	text, err := json.Marshal(fields, jsonform.Lenient)
	if err == nil {
		err = table.UnmarshalJSON(text)
	}
	return amqp.Table(table), err
}
