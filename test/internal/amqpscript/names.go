package amqpscript

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const alphabet = "abcdefghijklmnopqrstuvwxyz"

var (
	placeholder = regexp.MustCompile(`~|\$[a-z]+\d+|fill\(\d+\)`)
	brokerNames = map[string]*regexp.Regexp{
		"$queue":    regexp.MustCompile(`amq\.gen-[\w-]+`),
		"$consumer": regexp.MustCompile(`amq\.ctag-[\w-]+`),
		"$reply":    regexp.MustCompile(`amq\.rabbitmq\.reply-to\.[\w.+/=@-]{8,}`),
	}
)

// names holds the values of "~" and of the variables in one run of a situation.
type names map[string]string

// expand replaces the placeholders in a step.
func (n names) expand(line string) string {
	return placeholder.ReplaceAllStringFunc(line, func(s string) string {
		if size, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(s, "fill("), ")")); err == nil {
			return strings.Repeat(alphabet, size/len(alphabet)+1)[:size]
		}
		if value, ok := n[s]; ok {
			return value
		}
		return s
	})
}

// abbreviate puts placeholders into an answer, and gives each new name of the broker a variable.
func (n names) abbreviate(line string) string {
	for start := strings.Index(line, alphabet); start >= 0; start = strings.Index(line, alphabet) {
		size := 0
		for start+size < len(line) && line[start+size] == alphabet[size%len(alphabet)] {
			size++
		}
		line = fmt.Sprintf("%sfill(%d)%s", line[:start], size, line[start+size:])
	}
	for kind, pattern := range brokerNames {
		line = pattern.ReplaceAllStringFunc(line, func(name string) string {
			for i := 1; ; i++ {
				if variable := fmt.Sprint(kind, i); n[variable] == "" || n[variable] == name {
					n[variable] = name
					return variable
				}
			}
		})
	}
	return strings.ReplaceAll(line, n["~"], "~")
}
