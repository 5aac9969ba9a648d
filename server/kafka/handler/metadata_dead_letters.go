package handler

import (
	"encoding/json/v2"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/metadata"
)

// markDeadLetters adds tagged.Sources to topics. Without it a client would have to list the
// groups of all brokers to learn about one topic. The rights are those of tagged.DeadLetterTopic.
func (b *Broker) markDeadLetters(rights *access.Rights, topics []kmsg.MetadataResponseTopic) {
	img := b.Metadata.Image()
	for i := range topics {
		if t := &topics[i]; t.ErrorCode == 0 {
			t.UnknownTags.Set(tagged.Sources, b.deadLetterSources(img, rights, *t.Topic))
		}
	}
}

// deadLetterSources returns the value of the tag for a topic.
func (b *Broker) deadLetterSources(img *metadata.Image, rights *access.Rights, topic string) []byte {
	groups := b.deadLetters.senders(b.Configs, img, topic, queueing.MaxSources+1, func(group string) bool {
		return rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, group)
	})
	if len(groups) == 0 {
		return nil
	}
	sources := queueing.Sources{More: len(groups) > queueing.MaxSources}
	for _, group := range groups[:min(len(groups), queueing.MaxSources)] {
		if b.Configs.IsQueue(img, group) && rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, group) {
			sources.Queues = append(sources.Queues, group)
		} else {
			sources.Groups = append(sources.Groups, group)
		}
	}
	value, _ := json.Marshal(sources, jsonform.Stable) // strings and a bool
	return value
}
