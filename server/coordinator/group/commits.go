package group

// Commit is the committed offset of a group in one partition.
type Commit struct {
	Group, Topic string
	TopicID      [16]byte
	Partition    int32
	Offset       int64
}

// EachCommit calls visit for every committed offset of every group. The partitions of a group's
// topic follow one another. visit must be quick, because no request is answered meanwhile.
func (l *Leader) EachCommit(visit func(Commit)) {
	for id, g := range l.state.groups {
		for topic, partitions := range g.offsets {
			for partition, o := range partitions {
				visit(Commit{id, topic, o.TopicID, partition, o.Offset})
			}
		}
	}
}
