package config

import (
	"reflect"
	"testing"
)

// A program that fills a Config by its koanf tags gets no error for a missing tag. Its broker would
// start with the default in place of that setting.
func TestKoanfTags(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		want := field.Tag.Get("yaml")
		if field.Anonymous {
			want = ",squash"
		}
		if got := field.Tag.Get("koanf"); got != want || got == "" {
			t.Errorf("%s has the koanf tag %q, want %q", field.Name, got, want)
		}
	}
}
