package daemon

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server/config"
)

// GivenValue is the value of a setting in one source, and its place there.
type GivenValue struct {
	Value any
	place string // "balsa.yaml, line 3"
}

// isVariable reports whether the value is from the environment.
func (v GivenValue) isVariable() bool {
	return strings.HasPrefix(v.place, "BALSA_") || strings.HasPrefix(v.place, "KAFKA_")
}

// MergeSettings returns the configuration that the [Sources] make.
func MergeSettings(fromFile map[string]GivenValue, environ []string, flags map[string]any) (config.Config, error) {
	sources, err := GatherSources(fromFile, environ, flags)
	if err != nil {
		return DefaultConfig(), err
	}
	return sources.Merge()
}

// DefaultConfig returns the configuration of a server for which nothing is set.
func DefaultConfig() config.Config {
	c := config.Default()
	c.AdminListen = config.DefaultAdminListen
	return c
}

// eachOf returns the parts of an error that [errors.Join] made.
func eachOf(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

// configError makes one error of the mistakes. Each mistake begins with the name of its setting, so
// configError can add the place where the setting was given.
func configError(mistakes []error, settings map[string]GivenValue) error {
	if len(mistakes) == 0 {
		return nil
	}
	var all error
	for _, mistake := range mistakes {
		line := cli.OneLine(mistake)
		name, _, _ := strings.Cut(line, ":")
		if at, ok := settings[name]; ok {
			line += " (" + at.place + ")"
		}
		if all == nil {
			all = errors.New(line)
		} else {
			all = fmt.Errorf("%w\n  %w", all, errors.New(line))
		}
	}
	return cli.Usagef("see `balsa server --help`", "configuration: %w", all)
}

// set sets a setting to the value of a source. An empty value changes nothing unless the setting is
// text, because compose files pass unset variables as empty.
func set(cfg *config.Config, name string, value any) error {
	field, ok := settingField(name)
	if !ok {
		return errors.New("no such setting")
	}
	if value == "" && field.Type.Kind() != reflect.String {
		return nil
	}
	target := reflect.ValueOf(cfg).Elem().FieldByIndex(field.Index)
	parsed, err := parseSetting(field, value)
	if err != nil {
		return err
	}
	if n, ok := parsed.(int64); ok && target.CanInt() && target.OverflowInt(n) {
		return fmt.Errorf("%v is too large", value)
	}
	target.Set(reflect.ValueOf(parsed).Convert(target.Type()))
	return nil
}

// valueIn returns the value of a setting as text, for comparisons. It is empty for a section.
func valueIn(cfg *config.Config, name string) string {
	field, ok := settingField(name)
	if !ok {
		return ""
	}
	return fmt.Sprint(reflect.ValueOf(cfg).Elem().FieldByIndex(field.Index).Interface())
}

// settingField finds the field of a setting by its name.
func settingField(name string) (reflect.StructField, bool) {
	fields := config.Fields()
	i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return SettingName(f) == name })
	if i < 0 {
		return reflect.StructField{}, false
	}
	return fields[i], true
}

// SettingName returns the name of the setting that a field of [config.Config] holds.
func SettingName(field reflect.StructField) string { return field.Tag.Get("yaml") }

// SettingNames lists the names of all settings.
func SettingNames() []string {
	var names []string
	for _, field := range config.Fields() {
		names = append(names, SettingName(field))
	}
	return names
}

// FlagName is the name that kong gives to the flag of a field.
func FlagName(field reflect.StructField) string {
	if name := field.Tag.Get("name"); name != "" {
		return name
	}
	var b strings.Builder
	for i, r := range field.Name {
		if unicode.IsUpper(r) && i > 0 {
			b.WriteByte('-')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}
