package metadata

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
)

func keyInFlight(value string) error {
	_, err := keylimit.ParseInFlight(value)
	return err
}

func keyRate(value string) error {
	_, err := keylimit.ParseRate(value)
	return err
}

// checkOverrides bounds the overrides of the per-key limits, because all brokers keep them in
// memory.
func checkOverrides(configs map[string]string) *failure {
	n := 0
	for _, name := range sortedKeys(configs) {
		key, ok := keylimit.KeyOf(name)
		if !ok {
			continue
		}
		if len(key) > keylimit.MaxExceptionKey {
			return failf(kerr.InvalidConfig, "The key of %.60s... has %d bytes, the limit is %d.", name, len(key), keylimit.MaxExceptionKey)
		}
		if n++; n > keylimit.MaxExceptions {
			return failf(kerr.InvalidConfig, "A group can have %d per-key overrides. Remove some that are not needed.",
				keylimit.MaxExceptions)
		}
	}
	return nil
}

// keepPauses copies the pauses of a group to the configs that replace its present ones, unless these
// name them. A deployment that writes its whole list must not end an operator's pause.
func keepPauses(present, configs map[string]string) {
	for name, value := range present {
		if _, named := configs[name]; !named && keylimit.IsPause(name) {
			configs[name] = value
		}
	}
}

// Placement returns the rule for the partitions of a queue's messages. The metadata does not say which
// groups read a queue, so only the limits of the group with its name count.
func (img *Image) Placement(queue string) queueing.Placement {
	t := img.Topic(queue)
	if t == nil || len(t.Partitions) == 1 {
		return queueing.Placement{Partitions: 1}
	}
	return queueing.Placement{
		Partitions: len(t.Partitions), Content: t.Configs["queue.deduplication"] == "content",
		Keyless: keylimit.LimitsKeyless(img.GroupConfigs(queue)),
	}
}
