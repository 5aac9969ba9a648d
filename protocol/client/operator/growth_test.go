package operator

import "testing"

func TestGrowthGivesTheDefaultReplicas(t *testing.T) {
	l := &Layout{
		Brokers:         []PlanBroker{{ID: 1}, {ID: 2}, {ID: 3}},
		defaultReplicas: map[string]int{"default": 3, "five": 5},
	}
	want := map[string]int{"default": 3, "five": 3, "chosen": 1, InternalTopics()[0]: 3}
	for topic := range want {
		for number := range int32(2) {
			l.Partitions = append(l.Partitions, Assignment{Topic: topic, Number: number, Replicas: []int32{1}})
		}
	}
	moves, err := l.PlanGrowth()
	if err != nil {
		t.Fatal(err)
	}
	ApplyMoves(l.Partitions, moves)
	for _, p := range l.Partitions {
		if len(p.Replicas) != want[p.Topic] {
			t.Errorf("%s-%d has the replicas %v, want %d", p.Topic, p.Number, p.Replicas, want[p.Topic])
		}
	}
}
