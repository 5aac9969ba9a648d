package metadata

import (
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkCapacity refuses new partitions of a topic if a broker would get more replicas than it may
// hold, in all or for the topic's user. Otherwise it takes them from the budget, with the further
// charges. The partitions must be in l already. On failure they are removed from l.
func (d *Decider) checkCapacity(l loads, topic string, partitions []Partition, charges ...charge) *failure {
	u := d.usageOf(d.budget.image)
	user, on := u.userOf(kmsg.ACLResourceTypeTopic, topic), replicasOn(partitions)
	var f *failure
	for _, id := range slices.Sorted(maps.Keys(on)) {
		c := charge{u.replicasOf(id), user, on[id]}
		c.ledger.SetLimit(d.replicaLimit())
		if f = d.checkReplicas(int32(id), l.of(id).replicas); f != nil {
			_ = c.ledger.Check(user, c.n) // for the log and the doctor: f has the better words
			break
		}
		charges = append(charges, c)
	}
	if f == nil {
		f = d.budget.take(charges...)
	}
	if f != nil {
		for _, p := range partitions {
			l.remove(p)
		}
	}
	return f
}

// replicaLimit returns how many replicas a broker may hold.
func (d *Decider) replicaLimit() int64 {
	limit := int64(math.MaxInt64)
	for _, most := range []int{d.MaxReplicas, d.Config.MaxReplicas} {
		if most > 0 {
			limit = min(limit, int64(most))
		}
	}
	return limit
}

// checkReplicas refuses n replicas on a broker if they exceed its memory or the setting max-replicas.
func (d *Decider) checkReplicas(broker int32, n int) *failure {
	switch most := d.Config.MaxReplicas; {
	case d.MaxReplicas > 0 && n > d.MaxReplicas:
		return failf(kerr.PolicyViolation, "Broker %d would hold %d replicas of partitions, and has memory for %d. "+
			"Create fewer partitions, delete topics, add brokers, or give them more memory.", broker, n, d.MaxReplicas)
	case most > 0 && n > most:
		return failf(kerr.PolicyViolation, "Broker %d would hold %d replicas of partitions, and max-replicas allows %d. "+
			"Create fewer partitions, delete topics, add brokers, or raise max-replicas on all of them.", broker, n, most)
	}
	return nil
}
