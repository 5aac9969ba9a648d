package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"balsa/cmd/balsa/internal/cli"
)

// ReadSettingsFile reads the settings of a YAML file with their line numbers. An empty path means no
// settings.
//
// Values stay text, and [parseSetting] parses them, because YAML 1.1, YAML 1.2 and people disagree
// on how a boolean or a number is written.
func ReadSettingsFile(path string) (map[string]GivenValue, error) {
	if path == "" {
		return nil, nil
	}
	text, err := cli.ReadTextFile(path)
	if err != nil {
		return nil, cli.Usagef("", "configuration file: %w", err)
	}
	values, err := parseConfig(text, path)
	if line := firstUnquoted(text); err != nil && line > 0 {
		return nil, cli.Usagef("put the value in single quotes, such as cron: '*/5 * * * *'",
			"configuration file %s, line %d: in YAML a value without quotes cannot begin with * or @", path, line)
	}
	if line := cli.FirstProperty(text); err != nil && line > 0 {
		return nil, cli.Usagef(
			"write `name: value` in place of name=value; `balsa server --print-config` prints a file with all settings",
			"configuration file %s, line %d: this looks like a Java properties file, such as Kafka's server.properties, but balsa reads YAML", path, line)
	}
	return values, err
}

// unquoted matches a line with a cron line that needs quotes. An alias such as *name is none.
var unquoted = regexp.MustCompile(`^[^#'"]*\bcron:[ \t]+(@|\*([^\w]|$))`)

// firstUnquoted returns the number of the first line that unquoted matches, or 0.
func firstUnquoted(text []byte) int {
	return slices.IndexFunc(bytes.Split(text, []byte("\n")), unquoted.Match) + 1
}

// parseConfig reads the settings in the text of a file.
func parseConfig(text []byte, path string) (map[string]GivenValue, error) {
	file, err := parser.ParseBytes(text, 0)
	if err != nil {
		return nil, cli.Usagef("write one `name: value` to a line, without tabs",
			"configuration file %s, %w", path, cli.YAMLProblem(err))
	}
	values := map[string]GivenValue{}
	aliases := anchors{values: map[string]anchored{}}
	for _, document := range file.Docs {
		body, err := aliases.resolve(document.Body)
		if err != nil {
			return nil, cli.Usagef("define &NAME before *NAME, or put the value in single quotes",
				"configuration file %s, %w", path, err)
		}
		entries, err := topLevel(body)
		if err != nil {
			return nil, cli.Usagef("write one `name: value` to a line", "configuration file %s, %w", path, err)
		}
		for _, entry := range entries {
			if strings.HasPrefix(entry.Key.GetToken().Value, "x-") { // holds anchors, as in Docker Compose
				continue
			}
			place := fmt.Sprintf("%s, line %d", filepath.Base(path), entry.Key.GetToken().Position.Line)
			name, err := settingOf(entry.Key.GetToken().Value, place)
			if err != nil {
				return nil, err
			}
			if before, twice := values[name]; twice {
				return nil, cli.Usagef("", "configuration file %s: %s is set twice (%s, and %s)",
					path, name, before.place, place)
			}
			if slices.Contains(Sections(), name) {
				entries, err := readEntries(entry.Value, path)
				if err != nil {
					return nil, cli.Usagef(
						"write topics as `- orders --partitions 3`, or as `orders: {partitions: 3}`; "+
							"queues and schedules likewise", "configuration: %s: %w", name, err)
				}
				values[name] = GivenValue{entries, place}
				continue
			}
			value, err := valueOf(entry.Value)
			if err == nil && strings.ContainsRune(fmt.Sprint(value), utf8.RuneError) { // the parser replaces invalid bytes by it
				err = errors.New("the value is not UTF-8: save the file as UTF-8")
			}
			if err != nil {
				return nil, cli.Usagef("see `balsa server --help`", "configuration: %s: %w (%s)", name, err, place)
			}
			if value != nil {
				values[name] = GivenValue{value, place}
			}
		}
	}
	return values, nil
}

// topLevel returns the entries of a document, which is a mapping or empty.
func topLevel(body ast.Node) ([]*ast.MappingValueNode, error) {
	switch node := body.(type) {
	case nil, *ast.NullNode, *ast.CommentGroupNode:
		return nil, nil
	case *ast.MappingNode:
		return node.Values, nil
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{node}, nil
	}
	// The error leaves the text out: it is the whole file if that is not YAML, and can be secret.
	return nil, fmt.Errorf("line %d: this is not a setting", body.GetToken().Position.Line)
}

// valueOf returns the text of a value, a list of texts, or nil where there is none.
func valueOf(node ast.Node) (any, error) {
	switch node := node.(type) {
	case *ast.NullNode:
		return nil, nil
	case *ast.SequenceNode:
		list := []string{}
		for _, item := range node.Values {
			text, err := itemOf(item)
			if err != nil {
				return nil, err
			}
			if text, ok := text.(string); ok {
				list = append(list, text)
			}
		}
		return list, nil
	case *ast.LiteralNode:
		return node.Value.Value, nil
	case ast.ScalarNode:
		return node.GetToken().Value, nil
	}
	return nil, fmt.Errorf("want a value such as a number or a text, not %s", strings.ToLower(node.Type().String()))
}

// settingOf returns the setting that is meant by a name in a file: the case, underscores and dots
// do not matter.
func settingOf(name, place string) (string, error) {
	known := append(SettingNames(), Sections()...)
	plain := strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(strings.TrimSpace(name)))
	if slices.Contains(known, plain) {
		return plain, nil
	}
	if !cli.YAMLKeyName.MatchString(strings.ReplaceAll(name, " ", "-")) {
		return "", cli.Usagef("write one `name: value` to a line", "%s: this is not a setting", place)
	}
	return "", unknownSetting(fmt.Sprintf("%s: unknown key %s", place, name), plain, "", known)
}

// itemOf returns the text of an item of a list. An item with options of its own, such as a listener,
// becomes name=value,name=value.
func itemOf(node ast.Node) (any, error) {
	if _, single := node.(*ast.MappingValueNode); !single && node.Type() != ast.MappingType {
		return valueOf(node)
	}
	options, err := topLevel(node)
	if err != nil {
		return nil, err
	}
	var words []string
	for _, option := range options {
		name := strings.ToLower(option.Key.GetToken().Value)
		value, err := valueOf(option.Value)
		if err != nil {
			return nil, err
		}
		if list, ok := value.([]string); ok {
			value = strings.Join(list, ",")
		} else if text, ok := value.(string); ok && strings.ContainsAny(text, ", ") && name != "mechanisms" {
			value = `"` + text + `"`
		}
		if value == nil {
			continue
		}
		word := fmt.Sprintf("%s=%s", name, value)
		if name == "name" { // begins a listener
			words = slices.Insert(words, 0, word)
		} else {
			words = append(words, word)
		}
	}
	return strings.Join(words, ","), nil
}
