package daemon

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// Entry is an entry of the configuration that names topics, a queue or a schedule.
type Entry struct {
	Words  []string // as after `balsa topic create`
	Place  string
	Places map[string]string // of each option, if it has a line of its own
}

// entriesFrom reads entries that are written as on the command line: "orders --partitions 3".
func entriesFrom(text, place string) ([]Entry, error) {
	commands, err := splitCommands(text)
	if err != nil {
		return nil, fmt.Errorf("%w (%s)", err, place)
	}
	entries := make([]Entry, len(commands))
	for i, words := range commands {
		entries[i] = Entry{Words: words, Place: place}
	}
	return entries, nil
}

// Line writes the entry as on the command line.
func (e *Entry) Line() string {
	quoted := make([]string, len(e.Words))
	for i, word := range e.Words {
		quoted[i] = quoteWord(word)
	}
	return strings.Join(quoted, " ")
}

// readEntries reads a section of a file: a list of command lines, or a mapping from names to options.
func readEntries(node ast.Node, file string) ([]Entry, error) {
	place := func(n ast.Node) string {
		return fmt.Sprintf("%s, line %d", filepath.Base(file), n.GetToken().Position.Line)
	}
	var entries []Entry
	if list, ok := node.(*ast.SequenceNode); ok {
		for _, item := range list.Values {
			line, err := valueOf(item)
			text, ok := line.(string)
			if err != nil || !ok {
				return nil, fmt.Errorf("an entry is no text (%s)", place(item))
			}
			written, err := entriesFrom(text, place(item))
			if err != nil {
				return nil, err
			}
			entries = append(entries, written...)
		}
		return entries, nil
	}
	named, err := topLevel(node)
	if err != nil {
		return nil, err
	}
	for _, value := range named {
		entry := Entry{Words: []string{value.Key.GetToken().Value}, Place: place(value.Key), Places: map[string]string{}}
		options, err := topLevel(value.Value)
		if err != nil {
			return nil, err
		}
		for _, option := range options {
			words, err := optionWords(option.Key.GetToken().Value, option.Value)
			if err != nil {
				return nil, fmt.Errorf("%w (%s)", err, place(option.Key))
			}
			entry.Words = append(entry.Words, words...)
			entry.Places[option.Key.GetToken().Value] = place(option.Key)
			configs, _ := topLevel(option.Value)
			for _, config := range configs {
				entry.Places[config.Key.GetToken().Value] = place(config.Key)
			}
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// optionWords writes an option of the file as flags. A list repeats the flag, and so does a mapping
// such as config: {retention.ms: 7d}.
func optionWords(name string, node ast.Node) ([]string, error) {
	if name == "message" || name == "value" || name == "key" { // text, also if it is true
		value, _ := valueOf(node)
		text, ok := value.(string)
		if !ok {
			return nil, fmt.Errorf("%s is no text: put it in single quotes", name)
		}
		return []string{"--" + name + "=" + text}, nil
	}
	if _, single := node.(*ast.MappingValueNode); single || node.Type() == ast.MappingType {
		pairs, err := topLevel(node)
		var words []string
		for _, pair := range pairs {
			value, failed := valueOf(pair.Value)
			words, err = append(words, fmt.Sprintf("--%s=%s=%v", name, pair.Key.GetToken().Value, value)), errors.Join(err, failed)
		}
		return words, err
	}
	value, err := valueOf(node)
	switch value := value.(type) {
	case []string:
		words := make([]string, len(value))
		for i, item := range value {
			words[i] = "--" + name + "=" + item
		}
		return words, err
	case string:
		switch {
		case value == "true":
			return []string{"--" + name}, err
		case value == "false" && name == "dead-letters":
			return []string{"--no-" + name}, err
		case value == "false":
			return nil, err
		}
		return []string{"--" + name + "=" + value}, err
	}
	return nil, err
}

// The configuration can name topics, queues and schedules that exist after the first start. An entry
// has the words of a command such as `balsa topic create`, and the parser of that command reads it.
// So there is one set of names, units and checks.
const (
	TopicsSection    = "topics"
	queuesSection    = "queues"
	SchedulesSection = "schedules"
)

// Sections returns the names of the sections that have entries.
func Sections() []string { return []string{TopicsSection, queuesSection, SchedulesSection} }
