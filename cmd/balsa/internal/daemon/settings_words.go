package daemon

import (
	"errors"
	"strings"
	"unicode"
)

// splitCommands splits text into commands and their words, as a shell does: a semicolon or the end
// of a line ends a command, and quotes and backslashes keep characters together. It replaces nothing.
func splitCommands(text string) ([][]string, error) {
	var commands [][]string
	var command []string
	var word strings.Builder
	var quote rune // that is open
	inWord, escaped := false, false
	endWord := func() {
		if inWord {
			command = append(command, word.String())
		}
		word.Reset()
		inWord = false
	}
	for _, r := range text + "\n" {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case quote == 0 && r == '\\':
			escaped, inWord = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, inWord = r, true
		case r == ';' || r == '\n':
			if endWord(); len(command) > 0 {
				commands = append(commands, command)
			}
			command = nil
		case unicode.IsSpace(r):
			endWord()
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if inWord { // the last line end is in quotes, or escaped
		return nil, errors.New("a quote is not closed")
	}
	return commands, nil
}

// quoteWord writes a word so that splitCommands reads it as it is.
func quoteWord(word string) string {
	plain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_=.,:/@%+", r)
	}
	if word != "" && strings.TrimFunc(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
