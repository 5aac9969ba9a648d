package protection

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"

	"balsa/internal/jsonform"
	"balsa/server/config"
	"balsa/server/metadata"
)

// A node remembers its own cluster settings until its cluster does: below metadata.ReleaseLevel, and between a
// restore and the first start.

// pendingOf returns the cluster settings that a configuration sets, except the protections.
func pendingOf(c *config.Config) map[string]jsontext.Value {
	pending := map[string]jsontext.Value{}
	for _, field := range config.Fields() {
		if name := field.Tag.Get("yaml"); metadata.IsClusterSetting(name) && c.Sets(name) {
			value := reflect.ValueOf(c).Elem().FieldByIndex(field.Index).Interface()
			pending[name], _ = json.Marshal(value, jsonform.Stable) //nolint:errchkjson // numbers, texts and lists of texts
		}
	}
	return pending
}

// fillPending gives a configuration the settings that it does not set itself.
func fillPending(c *config.Config, pending map[string]jsontext.Value) error {
	for _, field := range config.Fields() {
		if name := field.Tag.Get("yaml"); pending[name] != nil && !c.Sets(name) {
			target := reflect.ValueOf(c).Elem().FieldByIndex(field.Index).Addr().Interface()
			if err := json.Unmarshal(pending[name], target, jsonform.Lenient); err != nil {
				return err
			}
		}
	}
	return nil
}
