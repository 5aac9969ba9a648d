package commands

import (
	"encoding/pem"
	"fmt"
	"strings"
	"unicode/utf16"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
)

// propertyValue writes a value of a Java properties file. Kafka's tools read the file as Latin-1, so
// only ASCII stays as it is. A value of several lines continues on the next line.
func propertyValue(value string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(strings.TrimSpace(value))) {
		switch {
		case unit == '\\':
			b.WriteString(`\\`)
		case unit == '\n':
			b.WriteString("\\n\\\n")
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}

// jaasString writes a string of a JAAS configuration, which ends at the end of a line.
func jaasString(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(text) + `"`
}

// javaScriptString writes a string of JavaScript, which lacks Go's escapes \a and \U.
func javaScriptString(text string) string {
	var b strings.Builder
	_ = cli.PrintJSONLine(&b, text) // a Builder takes everything
	return strings.TrimSuffix(b.String(), "\n")
}

// fitsLibrdkafka reports whether a file for librdkafka can have a value. It has no escapes, and kcat
// removes the spaces around a value.
func fitsLibrdkafka(value string) bool {
	return safetext.Plain(value) && strings.Trim(value, " ") == value
}

// embeddable returns the certificates in PEM text so that a string of any language can have them. It
// leaves out the text around them if that could end the string, or has a private key.
func embeddable(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	if safetext.Plain(strings.ReplaceAll(text, "\n", "")) && !strings.ContainsAny(text, "`\"\\$") && !strings.Contains(text, "PRIVATE KEY") {
		return text
	}
	var b strings.Builder
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			b.Write(pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes}))
		}
	}
	return b.String()
}
