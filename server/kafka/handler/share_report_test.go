package handler

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/tagged"
)

func TestOnlyReadersOfATopicSeeItsKeys(t *testing.T) {
	numbers := keylimit.Report{Held: map[keylimit.Reason]int64{keylimit.ByRate: 2}}
	whole := numbers
	whole.Keys = []keylimit.HeldKey{{Key: []byte("acme"), Reason: keylimit.ByRate, Waiting: 2}}
	for name, want := range map[string][]byte{"a": whole.JSON(), "b": numbers.JSON()} {
		topic := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: name, Partitions: make([]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, 1)}
		tags := &topic.Partitions[0].UnknownTags
		tags.Set(tagged.Report, whole.JSON())
		hideKeys(&topic, rightsToA(kmsg.ACLResourceTypeTopic))
		if got := protocol.BytesTag(tags, tagged.Report); !bytes.Equal(got, want) {
			t.Errorf("the report about topic %s is %s, want %s", name, got, want)
		}
	}
}
