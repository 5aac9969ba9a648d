package wire

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// IsText reports whether SQS takes a text: it can have the characters that XML allows.
func IsText(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			return false
		}
	}
	return utf8.ValidString(text) && !strings.Contains(text, "\uFFFE") && !strings.Contains(text, "\uFFFF")
}

// CheckBody returns the error for a message body that SQS does not take, or nil.
func CheckBody(body string) *Error {
	switch {
	case body == "":
		return MissingParameter.With("The request must contain the parameter MessageBody.")
	case !IsText(body):
		return InvalidMessageContents
	}
	return nil
}

const (
	maxAttributes     = 10  // of a message
	maxAttributeBytes = 256 // in a name, and in a type
)

var (
	// attributeName matches the characters that names can have. SQS takes Latin letters with accents,
	// although its documentation does not list them.
	attributeName = regexp.MustCompile(`^[A-Za-z0-9_.\x{00C0}-\x{017F}-]+$`)
	attributeType = regexp.MustCompile(`^(String|Number|Binary)(\..+)?$`)
)

// CheckAttributes returns the error for message attributes that SQS does not take, or nil.
func CheckAttributes(attributes map[string]MessageAttributeValue) *Error {
	if len(attributes) > maxAttributes {
		return InvalidParameterValue.With("Number of message attributes [%d] exceeds the allowed maximum [%d].", len(attributes), maxAttributes)
	}
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		if err := checkAttributeName(name); err != nil {
			return err
		}
		if err := attributes[name].check(name); err != nil {
			return err
		}
	}
	return nil
}

func checkAttributeName(name string) *Error {
	lower := strings.ToLower(name)
	switch {
	case name == "":
		return InvalidParameterValue.With("The request must contain non-empty message (user) attribute names.")
	case len(name) > maxAttributeBytes:
		return InvalidParameterValue.With("Message (user) attribute name must be shorter than %d bytes.", maxAttributeBytes)
	case strings.HasPrefix(lower, "aws.") || strings.HasPrefix(lower, "amazon."):
		return InvalidParameterValue.With("You can't use message attribute names beginning with 'AWS.' or 'Amazon.'. These strings are reserved for internal use.")
	case !attributeName.MatchString(name):
		return InvalidParameterValue.With("Invalid message (user) attribute name '%s': it can contain letters, digits, hyphens, underscores and periods.", name)
	case name[0] == '.' || name[len(name)-1] == '.' || strings.Contains(name, ".."):
		return InvalidParameterValue.With("Invalid message (user) attribute name '%s': it can't start or end with a period, or have one after another.", name)
	}
	return nil
}

// check returns the error for the type or the value of a message attribute, or nil.
func (a MessageAttributeValue) check(name string) *Error {
	kind, _, _ := strings.Cut(a.DataType, ".")
	switch {
	case a.DataType == "":
		return InvalidParameterValue.With("Message (user) attribute '%s' must contain a non-empty attribute type.", name)
	case len(a.DataType) > maxAttributeBytes:
		return InvalidParameterValue.With("Message (user) attribute type must be shorter than %d bytes.", maxAttributeBytes)
	case !attributeType.MatchString(a.DataType):
		return InvalidParameterValue.With("The type of message (user) attribute '%s' is invalid. You must use only the following supported type prefixes: Binary, Number, String.", name)
	case a.IsBinary() && len(a.BinaryValue) == 0, !a.IsBinary() && a.StringValue == "":
		return InvalidParameterValue.With("Message (user) attribute '%s' must contain a non-empty value of type '%s'.", name, kind)
	case a.IsBinary():
		return nil
	case !IsText(a.StringValue):
		return InvalidMessageContents.With("Message (user) attribute '%s': %s", name, InvalidMessageContents.Message)
	}
	if kind == "Number" && !isDecimal(a.StringValue) {
		return InvalidParameterValue.With("Can't cast the value of message (user) attribute '%s' to a number.", name)
	}
	return nil
}

// isDecimal says whether text is a decimal number. ParseFloat alone also takes NaN, Inf and 0x1p4.
func isDecimal(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && strings.Trim(text, "0123456789+-.eE") == ""
}
