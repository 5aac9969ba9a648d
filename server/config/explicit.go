package config

import (
	"reflect"
	"slices"
)

// Sets reports whether the configuration sets the setting with this yaml name: it is in Explicit, or its
// value is not the default. Only a setting that is set can change a decision of the cluster.
func (c *Config) Sets(name string) bool {
	if slices.Contains(c.Explicit, name) {
		return true
	}
	for _, field := range Fields() {
		if field.Tag.Get("yaml") == name {
			value := reflect.ValueOf(c).Elem().FieldByIndex(field.Index)
			if value.Kind() == reflect.Slice {
				return value.Len() > 0
			}
			return !value.Equal(reflect.ValueOf(Default()).FieldByIndex(field.Index))
		}
	}
	return false
}

// Fields returns the fields of Config that are settings.
func Fields() []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[Config]()), func(f reflect.StructField) bool {
		return f.Anonymous || f.Tag.Get("yaml") == "-"
	})
}
