package metadata

import (
	"slices"
	"strings"

	"balsa/protocol/rules/queueing"
)

// KeepMore returns those of the wanted configs with which a topic would keep more than it does. Of a cleanup
// policy that differs in several ways, it takes only that delete is gone.
func (r *Resolver) KeepMore(img *Image, t *Topic, wanted map[string]string) map[string]string {
	changes := map[string]string{}
	for name, want := range wanted {
		d := topicConfigs.byName[name]
		if d == nil || d.Validate(want) != nil {
			continue
		}
		have, safer := r.topicValue(img, t, name), clusterSettings[d.Broker].safer
		switch name {
		case queueing.ConfigMaxMessages, queueing.ConfigMaxBytes, "queue.deduplication.window.ms":
			safer = larger
		case "retention.ms", "retention.bytes":
			if !r.TopicConfig(img, t).CleanupDelete {
				continue // they delete nothing
			}
		case queueing.ConfigOverflow:
			safer = func(a, b string) bool { return a != b && b == d.Default } // the default drops messages
		case "cleanup.policy":
			if !safer(want, have) && !slices.Contains(splitList(want), "delete") {
				want = strings.Join(subtract(splitList(have), []string{"delete"}), ",")
			}
		}
		if safer != nil && safer(strings.TrimSpace(want), have) {
			changes[name] = want
		}
	}
	return changes
}
