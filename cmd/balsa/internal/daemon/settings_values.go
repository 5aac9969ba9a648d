package daemon

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/server/config"
)

// parseSetting makes the value of a field of [config.Config] from text, a list of texts (YAML) or a
// bool (a flag).
func parseSetting(field reflect.StructField, value any) (any, error) {
	list, isList := value.([]string)
	if field.Type == reflect.TypeFor[[]string]() {
		return parseList(field, value), nil
	}
	if isList {
		value = strings.Join(list, ",")
	}
	text := strings.TrimSpace(fmt.Sprint(value))
	if strings.ContainsAny(text, "“”„‘’«»") && field.Type.Kind() != reflect.String {
		return nil, fmt.Errorf("%s has typographic quotes: leave them out, or write plain ones", text)
	}
	switch {
	case field.Type == reflect.TypeFor[[]config.Peer]():
		return config.ParsePeers(text)
	case field.Type == reflect.TypeFor[[]config.Listener]():
		return config.ParseListeners(text)
	case field.Type == reflect.TypeFor[time.Duration]() && endsData(SettingName(field)):
		return human.Age(text)
	case field.Type == reflect.TypeFor[time.Duration]():
		return human.Duration(text)
	case field.Tag.Get("unit") == "ms":
		return human.Millis(text)
	case field.Tag.Get("unit") == "bytes":
		return human.Size(text)
	}
	switch field.Type.Kind() {
	case reflect.Bool:
		return cli.ParseBool(text)
	case reflect.String:
		return parseText(SettingName(field), text)
	}
	return human.Number(text)
}

// endsData reports whether a setting is a time after which the broker deletes something.
func endsData(setting string) bool {
	return strings.HasSuffix(setting, "-retention") || strings.HasSuffix(setting, "-expiration")
}

// parseText reads a text. Levels and formats are words, whose case does not matter.
func parseText(name, text string) (string, error) {
	if first := strings.IndexAny(text, "“”„‘’"); first == 0 {
		return "", fmt.Errorf("%s begins with a typographic quote: leave it out, or write a plain one", text)
	}
	switch name {
	case "data-dir":
		// A node whose data is in a folder named ~ must find it there.
		if !strings.HasPrefix(text, "~") || !cli.FileExists(filepath.Join(text, "metadata")) {
			text = cli.WithHome(text)
		}
	case "tls-cert", "tls-key", "tls-client-ca", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "oauth-jwks",
		"amqp-definitions":
		text = cli.WithHome(text)
	case "tls-client-auth", "peer-tls":
		text = strings.ToLower(text)
	case "log-level", "log-format":
		if text = strings.ToLower(text); text == "warning" {
			text = "warn"
		}
	}
	return text, nil
}

// parseList reads a list of texts. The separator tag is what separates them in one text; a comma if
// there is none.
func parseList(field reflect.StructField, value any) []string {
	items, isList := value.([]string)
	if !isList {
		separator := field.Tag.Get("separator")
		items = strings.Split(fmt.Sprint(value), cmp.Or(separator, ","))
	}
	var list []string
	for _, item := range items {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		if SettingName(field) == "sasl-mechanisms" {
			item = strings.ToUpper(item)
		}
		list = append(list, item)
	}
	return list
}
