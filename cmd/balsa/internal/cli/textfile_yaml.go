package cli

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"balsa/internal/safetext"
)

// MarshalYAML writes a file from which a parser reads the same texts, and which a terminal can show.
// The library leaves some texts without the quotes that they need. Then all texts get quotes.
func MarshalYAML(document any, options ...yaml.EncodeOption) ([]byte, error) {
	quoted, err := yaml.MarshalWithOptions(document, yaml.CustomMarshaler(func(text string) ([]byte, error) {
		return []byte(strconv.QuoteToASCII(text)), nil
	}))
	if err != nil {
		return nil, err
	}
	usual, err := yaml.MarshalWithOptions(document, options...)
	text := strings.ReplaceAll(string(usual), "\n", "")
	var read, wanted any
	if err == nil && safetext.Plain(text) && !strings.Contains(text, "\u00a0") && // Read would replace it
		yaml.Unmarshal(usual, &read) == nil && yaml.Unmarshal(quoted, &wanted) == nil && reflect.DeepEqual(read, wanted) {
		return usual, nil
	}
	return quoted, nil
}

// YAMLKeyName matches the keys that an error may repeat. Other text in the place of a key can be a whole
// line with its password.
var YAMLKeyName = regexp.MustCompile(`^[\w.-]{1,80}$`)

// YAMLProblem describes an error of the parser by its line. The parser's own messages repeat parts of
// the file, which can be secret.
func YAMLProblem(err error) error {
	problem, ok := errors.AsType[yaml.Error](err)
	if !ok || problem.GetToken() == nil {
		return errors.New("this is not YAML")
	}
	token := problem.GetToken()
	if _, unknown := errors.AsType[*yaml.UnknownFieldError](err); unknown && YAMLKeyName.MatchString(token.Value) {
		return fmt.Errorf("line %d: unknown field %q", token.Position.Line, token.Value)
	}
	message := quotedText.ReplaceAllString(problem.GetMessage(), "")
	return fmt.Errorf("line %d: %s", token.Position.Line, message)
}

// quotedText matches a part of the file in a message of the parser, and the rest of the message.
var quotedText = regexp.MustCompile(`(?s):? (["\x60]|'[^']{2}).*`)

// propertyLine matches a line of a Java properties file, such as log.dirs=/var/lib/kafka.
var propertyLine = regexp.MustCompile(`^[A-Za-z][\w.-]*[ \t]*=`)

// FirstProperty returns the number of the first line that is written as name=value, or 0.
func FirstProperty(text []byte) int {
	for i, line := range strings.Split(string(text), "\n") {
		if propertyLine.MatchString(line) {
			return i + 1
		}
	}
	return 0
}
