package partition

import (
	"balsa/protocol/rules/keylimit"
	"balsa/raft"
	"balsa/server/metadata"
)

// wakeResumed wakes the waiting fetches of the groups whose pause or reservation may have ended between
// two images. They would otherwise wait for the next record, the next sweep or their timeout. It returns
// the number of partitions that it looked at.
func (m *Manager) wakeResumed(before, after *metadata.Image) (looked int) {
	groups, _ := metadata.ChangedNames(before, after)
	for _, group := range groups {
		if before.Routing != after.Routing {
			for _, p := range m.readByConsumers(after, group) {
				p.delivery.WakeUnreserved()
				looked++
			}
		}
		if changesPause(before.GroupConfigs(group), after.GroupConfigs(group)) {
			for _, p := range m.Partitions() { // the metadata does not say which topics a group reads
				p.delivery.WakeGroup(group)
				looked++
			}
		}
	}
	return looked
}

// readByConsumers returns the local replicas of a queue and of its subscriptions.
func (m *Manager) readByConsumers(image *metadata.Image, queue string) (local []*Partition) {
	topics := []*metadata.Topic{image.Topic(queue)}
	for name := range image.Subscriptions(queue) {
		topics = append(topics, image.Topic(name))
	}
	for _, t := range topics {
		for n := 0; t != nil && n < len(t.Partitions); n++ {
			if r := m.lookup(raft.GroupID{Topic: t.ID, Partition: int32(n)}); r != nil && r.partition != nil {
				local = append(local, r.partition)
			}
		}
	}
	return local
}

// changesPause says whether a pause among the configs of a group was changed or removed.
func changesPause(before, after map[string]string) bool {
	for name, value := range before {
		if keylimit.IsPause(name) && after[name] != value {
			return true
		}
	}
	return false
}
