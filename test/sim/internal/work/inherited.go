package work

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// oldSends returns the records that a topic has in the data of a release.
func oldSends(topic string) (sends []history.Event) {
	const records = 60
	for i := range records {
		sends = append(sends, history.Event{
			Op: history.Send, Topic: topic, ID: fmt.Sprint("old-", i), Key: fmt.Sprint("old", i),
			Partition: int32(i % plan.OldPartitions), Offset: int64(i / plan.OldPartitions),
		})
	}
	return sends
}

// OldRecords returns the records to write to a plan.OldTopic, with a release.
func OldRecords(topic string) (records []*kgo.Record) {
	for _, e := range oldSends(topic) {
		records = append(records, &kgo.Record{Topic: topic, Partition: e.Partition, Key: []byte(e.Key), Value: history.Value(e.ID, 100)})
	}
	return records
}

// inherit adds the old records to the history, and gives their topic the configs of the work.
func (t topic) inherit(c *Client) error {
	for _, e := range oldSends(t.Topic) {
		c.note(e)
	}
	return OperatorOf(c.Kafka()).AlterConfigs(c.Ctx, t.Topic, pointers(t.configs()))
}
