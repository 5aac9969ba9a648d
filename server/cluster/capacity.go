package cluster

import "github.com/twmb/franz-go/pkg/kerr"

// checkCapacity refuses new partitions if a broker would get more replicas than it may hold. The
// partitions must be in l already. On failure they are removed from l.
func (d *Decider) checkCapacity(l loads, partitions []Partition) *failure {
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if f := d.checkReplicas(int32(id), l.of(id).replicas); f != nil {
				for _, p := range partitions {
					l.remove(p)
				}
				return f
			}
		}
	}
	return nil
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
