package safetext

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Word writes text as one word of a command that people paste into a shell.
//
// Some characters are not safe in single quotes: fish takes a backslash for an escape there, and a
// backquote seems to end the command in a hint. Text with one of them, or text that is not Plain,
// gets the quotes $'...' of POSIX. A shell without these quotes runs nothing of the text either.
func Word(text string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_=.,:/@%+", r)
	}
	switch {
	case text != "" && !strings.ContainsFunc(text, special):
		return text
	case Plain(text) && !strings.ContainsAny(text, "\\`"):
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(text) {
		if c >= utf8.RuneSelf || special(rune(c)) {
			fmt.Fprintf(&b, `\%03o`, c) // unlike \x, an octal escape has a fixed length
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}

// Arguments writes names as the last arguments of a command. If a name looks like a flag, they
// follow --.
func Arguments(names ...string) string {
	var words []string
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		words = append(words, "--")
	}
	for _, name := range names {
		words = append(words, Word(name))
	}
	return strings.Join(words, " ")
}

// Flag writes a flag with its value. A value that looks like a flag is attached with =.
func Flag(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return flag + "=" + Word(value)
	}
	return flag + " " + Word(value)
}
