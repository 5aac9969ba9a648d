package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/internal/timers"
	"balsa/server/metadata"
)

// unsyncedTopics returns the sorted names of the topics whose records are acknowledged before an fsync.
// In Kafka, flush.messages adds fsyncs. So a user who has copied it from there may not know its effect here.
func (n *Node) unsyncedTopics(image *metadata.Image) (names []string) {
	byDefault := n.config.Resolver.BrokerValue(image, "log.flush.interval.messages") != "1"
	for _, t := range image.Topics() {
		if _, own := t.Configs["flush.messages"]; !own && !byDefault || t.Internal() {
			continue
		}
		if c := n.config.Resolver.TopicConfig(image, t); !c.FlushEveryAppend() && !isExclusive(image, t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// nameSome joins the first few names, and counts the rest.
func nameSome(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// unsyncedPause is the least time between two searches for such topics, because each reads all topics.
const unsyncedPause = time.Second

// WarnOfUnsyncedTopics logs each topic that joins unsyncedTopics, until ctx ends. current is closed
// when the node has replayed its old metadata.
func (n *Node) WarnOfUnsyncedTopics(ctx context.Context, current <-chan struct{}) {
	const message = "records are acknowledged before an fsync, so a power cut can lose them"
	if n.config.Settings.FlushMessages > 1 {
		n.config.Logger.Warn(message, "topics", "all without their own flush.messages",
			"remedy", "remove the setting log-flush-interval-messages")
	}
	select {
	case <-ctx.Done():
		return
	case <-current:
	}
	var known []string
	for {
		image, changed := n.config.Machine.Watch()
		names := n.unsyncedTopics(image)
		added := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			_, found := slices.BinarySearch(known, name)
			return found
		})
		if known = names; len(added) > 0 {
			n.config.Logger.Warn(message, "topics", nameSome(added), "remedy", "set flush.messages=1")
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
			timers.Sleep(ctx, unsyncedPause)
		}
	}
}
