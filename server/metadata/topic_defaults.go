package metadata

import (
	"errors"
	"fmt"
	"strings"

	"balsa/server/config"
)

// TakesTopicDefault reports whether a broker config belongs into the setting topic-defaults. These are
// the defaults of topic configs that have no setting of their own.
func TakesTopicDefault(name string) bool {
	if _, hasSetting := settingDefaults(&config.Config{})[name]; hasSetting || name == "" {
		return false
	}
	for _, d := range topicConfigs.sorted {
		if d.Broker == name {
			return true
		}
	}
	return false
}

// CheckTopicDefaults checks the entries of the setting topic-defaults. Package config cannot do that,
// because it does not know the broker configs.
func CheckTopicDefaults(entries []string) error {
	var mistakes []error
	for _, entry := range entries {
		name, value := cutTopicDefault(entry)
		if !TakesTopicDefault(name) {
			mistakes = append(mistakes, fmt.Errorf("topic-defaults: %q: must be a broker config such as "+
				"log.cleanup.policy=compact, which is the default of a topic config and has no setting", entry))
		} else if err := brokerConfigs.byName[name].Validate(value); err != nil {
			mistakes = append(mistakes, fmt.Errorf("topic-defaults: %w", err))
		}
	}
	return errors.Join(mistakes...)
}

func cutTopicDefault(entry string) (name, value string) {
	name, value, _ = strings.Cut(entry, "=")
	return strings.TrimSpace(name), strings.TrimSpace(value)
}

// staticDefaults returns the static values of the broker configs that are defaults of topic and
// group configs. It skips invalid entries of topic-defaults.
func staticDefaults(c *config.Config) map[string]string {
	values := settingDefaults(c)
	for _, entry := range c.TopicDefaults {
		if name, value := cutTopicDefault(entry); CheckTopicDefaults([]string{entry}) == nil {
			values[name] = value
		}
	}
	return values
}
