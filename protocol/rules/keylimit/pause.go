package keylimit

import "strings"

// The configs that pause a group. A pause is no limit, so setting limits does not end it.
const (
	// ConfigPaused pauses a group in all topics that it reads.
	ConfigPaused = "share.paused"
	// PausedPrefix and the name of a topic make the config that pauses a group in that topic.
	PausedPrefix = ConfigPaused + "."
)

// IsPause says whether a config of a group is one that can pause it.
func IsPause(config string) bool {
	return config == ConfigPaused || strings.HasPrefix(config, PausedPrefix)
}

// Paused says whether the configs of a group pause it in a topic.
func Paused(configs map[string]string, topic string) bool {
	if len(configs) == 0 {
		return false
	}
	return strings.EqualFold(configs[ConfigPaused], "true") || strings.EqualFold(configs[PausedPrefix+topic], "true")
}
