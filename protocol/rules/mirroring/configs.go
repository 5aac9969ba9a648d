package mirroring

import (
	"strconv"
	"strings"
)

// IsConfig says whether a topic config is one of a mirror.
func IsConfig(name string) bool { return name == ConfigSource || name == ConfigPromoted }

// Follows says whether a topic with these stored configs is a mirror that is not promoted.
func Follows(configs map[string]string) bool {
	return configs[ConfigSource] != "" && configs[ConfigPromoted] == ""
}

// FromConfigs reads the stored configs of a topic. It returns nil if the topic never was a mirror.
func FromConfigs(configs map[string]string) *Topic {
	value, ok := configs[ConfigSource]
	if !ok {
		return nil
	}
	// The controller has checked both values.
	source, _ := ParseSource(strings.TrimSpace(value))
	promoted, _ := strconv.ParseInt(strings.TrimSpace(configs[ConfigPromoted]), 10, 64)
	return &Topic{Source: source, Promoted: promoted}
}
