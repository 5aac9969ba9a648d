package cli

import "testing"

// Sizes and durations of configs may have units.
func TestTopicConfigsWithUnits(t *testing.T) {
	configs, err := ParseConfigs([]string{"retention.ms=7d", "segment.bytes=64MiB", "max.message.bytes=5", "retention.bytes=-1", "cleanup.policy=1d"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"retention.ms": "604800000", "segment.bytes": "67108864", "max.message.bytes": "5", "retention.bytes": "-1", "cleanup.policy": "1d",
	} {
		if got := *configs[name]; got != want {
			t.Errorf("%s=%s, want %s", name, got, want)
		}
	}
}
