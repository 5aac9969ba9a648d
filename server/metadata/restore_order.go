package metadata

import (
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ConfigRestore is the topic config with a RestoreOrder.
const ConfigRestore = "balsa.restore"

// RestoreOrder makes a new topic begin with the records that a topic had at a point of the
// cluster's backup. The first replica of each partition reads the backup. The others copy that
// replica, as in a reassignment.
type RestoreOrder struct {
	Topic      TopicID
	Point      int64 // ms since 1970
	Partitions int32 // that the topic had; further ones begin empty
	Partial    bool  // go on if the backup has lost records
}

const restoreOrderFormat = "%x/%d/%d/%t"

// String returns the value of ConfigRestore.
func (o RestoreOrder) String() string {
	return fmt.Sprintf(restoreOrderFormat, o.Topic[:], o.Point, o.Partitions, o.Partial)
}

// ParseRestoreOrder is the inverse of String.
func ParseRestoreOrder(value string) (o RestoreOrder, err error) {
	var id []byte
	if _, err := fmt.Sscanf(value, restoreOrderFormat, &id, &o.Point, &o.Partitions, &o.Partial); err != nil || len(id) != len(o.Topic) {
		return o, fmt.Errorf("only `balsa restore` sets %s", ConfigRestore)
	}
	o.Topic = TopicID(id)
	return o, nil
}

// RestoreOrder returns the order with which the topic was created, if there is one.
func (t *Topic) RestoreOrder() (o RestoreOrder, ok bool) {
	value, ok := t.Configs[ConfigRestore]
	if !ok {
		return o, false
	}
	o, err := ParseRestoreOrder(value)
	return o, err == nil
}

// OwnConfigs returns a copy of the topic's configs without its RestoreOrder.
func (t *Topic) OwnConfigs() map[string]string {
	configs := maps.Clone(t.Configs)
	delete(configs, ConfigRestore)
	return configs
}

// checkRestoreOrder allows an order only for a new topic of a cluster with an archive. Clients do
// not see it, so a request that replaces all configs keeps it.
func checkRestoreOrder(img *Image, old *Topic, configs map[string]string) *failure {
	order, set := configs[ConfigRestore]
	if old == nil {
		if set && img.Feature(FeatureArchive) == 0 {
			return failf(kerr.InvalidConfig, "This cluster has no archive, so it has no backup to restore a topic from.")
		}
		return nil
	}
	kept, had := old.Configs[ConfigRestore]
	if set && order != kept {
		return failf(kerr.InvalidConfig, "%s can be set only when a topic is created.", ConfigRestore)
	}
	if had {
		configs[ConfigRestore] = kept
	}
	return nil
}

// restoreRecords returns the records that make all but the first replica of a restored topic join.
func restoreRecords(t *Topic) (records []Record) {
	order, _ := t.RestoreOrder()
	for n, p := range t.Partitions {
		if int32(n) < order.Partitions && len(p.Replicas) > 1 {
			p.Adding, p.Epoch = p.Replicas[1:], 1
			records = append(records, PartitionChanged{Topic: t.ID, Number: int32(n), Partition: p})
		}
	}
	return records
}
