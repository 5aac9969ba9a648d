package archiver

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

// Warnings returns, after WriteLogs, the differences between the new cluster and the old one that
// an operator must know.
func (n *NodeRestore) Warnings() []string {
	return slices.Concat(n.tieringWarnings(), n.replicaWarnings(), leftOutWarnings(n.plan.Image, n.Image))
}

// maxNamed bounds the names in one warning.
const maxNamed = 5

// nameList returns a text such as "topics a, b".
func nameList(noun string, set map[string]bool) string {
	names := slices.Sorted(maps.Keys(set))
	if len(names) > 1 {
		noun += "s"
	}
	if len(names) > maxNamed {
		return fmt.Sprintf("%s %s and %d more", noun, strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return noun + " " + strings.Join(names, ", ")
}

func (n *NodeRestore) config(id metadata.TopicID) metadata.TopicConfig {
	return n.resolver.TopicConfig(n.Image, n.Image.TopicByID(id))
}

// notableBytes is the size of a tiered partition's log from which a restore speaks of it.
const notableBytes = 4 << 20

func (n *NodeRestore) tieringWarnings() (warnings []string) {
	onDisk, bySetting := map[string]bool{}, map[string]bool{}
	var bytes int64
	for _, r := range n.logs.all {
		config, name := n.config(r.id.Topic), r.from.Topic.Name
		if !backup.IsTiered(&config, n.logs.tiered[r.id.Topic]) {
			continue
		}
		hasSegments := len(r.from.Catalog.Segments) > 0
		if r.bytes >= notableBytes || hasSegments && !r.tiered {
			onDisk[name], bytes = true, bytes+r.bytes
		}
		if r.tiered && !config.Tiered && (hasSegments || onDisk[name]) {
			bySetting[name] = true
		}
	}
	switch {
	case len(onDisk) == 0:
	case n.place.Archive == nil:
		warnings = append(warnings, fmt.Sprintf("the new cluster has no archive, "+
			"so %s of tiered records of %s went to the disk. "+
			"With --archive they stay in an archive", human.Bytes(bytes), nameList("topic", onDisk)))
	default:
		warnings = append(warnings, fmt.Sprintf("%s of tiered records of %s went to the disk, because they are "+
			"newer than the backup's last snapshot. The servers archive them again",
			human.Bytes(bytes), nameList("topic", onDisk)))
	}
	if len(bySetting) > 0 {
		warnings = append(warnings, fmt.Sprintf("the old cluster tiered %s by its setting archive-after. "+
			"Further records move to the new archive only if the servers have that setting",
			nameList("topic", bySetting)))
	}
	return warnings
}

// replicaWarnings names the topics that a larger cluster leaves with the replicas of the smaller
// one.
func (n *NodeRestore) replicaWarnings() []string {
	want, few := min(len(n.Nodes), metadata.CoordinatorReplicas), map[string]bool{}
	hasFew := func(p metadata.Partition) bool { return len(p.Replicas) < want }
	for _, t := range n.Image.Topics() {
		if !t.Internal() && slices.ContainsFunc(t.Partitions, hasFew) {
			few[t.Name] = true
		}
	}
	if len(few) == 0 || len(n.Nodes) <= len(n.plan.Image.Brokers) {
		return nil
	}
	return []string{fmt.Sprintf("the partitions of %s have fewer replicas than the new cluster has nodes. "+
		"When it runs, add replicas with `balsa topic reassign NAME --replicas %d`", nameList("topic", few), want)}
}

// leftOutWarnings names the parts of the old metadata that the new metadata lacks, or refers to in
// vain.
func leftOutWarnings(old, restored *metadata.Image) (warnings []string) {
	leftOut := func(topic string) bool { return old.Topic(topic) != nil && restored.Topic(topic) == nil }
	letters, sources := map[string]bool{}, map[string]bool{}
	for group, configs := range restored.AllGroupConfigs() {
		if leftOut(group) {
			continue
		}
		for name, value := range configs {
			queue, own := strings.CutSuffix(value, queueing.DeadLetterSuffix)
			if name == metadata.ConfigDeadLetterTopic && leftOut(value) && (!own || !leftOut(queue)) {
				letters[value] = true
			}
			if topic, ok := strings.CutPrefix(name, metadata.ShareFilterPrefix); ok && leftOut(topic) &&
				restored.Topic(group) != nil {
				sources[topic] = true
			}
		}
	}
	if len(letters) > 0 {
		warnings = append(warnings, fmt.Sprintf("--topics leaves out the %s, with the dead letters",
			nameList("dead-letter queue", letters)))
	}
	if len(sources) > 0 {
		warnings = append(warnings, fmt.Sprintf("--topics leaves out %s, to which restored queues subscribe",
			nameList("topic", sources)))
	}
	bound := map[string]bool{}
	for b := range old.Routing.Bindings() {
		if topic := b.Target().Topic(); !b.ToExchange && leftOut(topic) {
			bound[topic] = true
		}
	}
	if len(bound) > 0 {
		warnings = append(warnings, "the exchanges come back without the bindings of "+nameList("topic", bound))
	}
	if restored.TopicCount() < old.TopicCount() {
		warnings = append(warnings, "the offsets of groups in the other topics, and the schedules of other queues, "+
			"do not come back")
	}
	for node, configs := range old.BrokerConfigs {
		if node != raft.NoNode && len(configs) > 0 {
			return append(warnings, "the dynamic configs of single brokers do not come back: "+
				"set them again with kafka-configs.sh")
		}
	}
	return warnings
}
