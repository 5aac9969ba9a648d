package archiver

import (
	"fmt"
	"testing"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/owner"
)

func TestSchedulesAreRestoredOnlyWithTheirQueue(t *testing.T) {
	old := cluster.NewImage()
	for i, name := range []string{"kept", "left"} {
		topic := &cluster.Topic{ID: cluster.TopicID{7, byte(i)}, Name: name}
		old.Topics[topic.ID], old.TopicsByName[name] = topic, topic
		old.GroupConfigs[name] = map[string]string{"share.schedule.s": "{}", "share.ordering": "key"}
		old.Owners[name] = map[owner.Key]owner.Owner{owner.OfSchedule("s"): {}}
	}
	image := restoredImage(old, func(t *cluster.Topic) bool { return t.Name == "kept" }, []raft.NodeID{1}, false)
	const want = "map[kept:map[share.ordering:key share.schedule.s:{}] left:map[share.ordering:key]]"
	if got := fmt.Sprint(image.GroupConfigs); got != want || len(image.Owners) != 1 || len(image.Owners["kept"]) != 1 {
		t.Errorf("configs %s, owners %v", got, image.Owners)
	}
	if len(old.GroupConfigs["left"]) != 2 || len(old.Owners["left"]) != 1 {
		t.Error("the backup's image has changed")
	}
}

func TestRestoreOnMoreNodesGivesTheDefaultReplicas(t *testing.T) {
	one := []cluster.Partition{{Replicas: []raft.NodeID{1}}}
	old := cluster.NewImage().Apply(1, []cluster.Record{
		cluster.TopicCreated{Topic: cluster.Topic{ID: cluster.TopicID{1}, Name: "chosen", Partitions: one}},
		cluster.TopicCreated{
			Topic: cluster.Topic{ID: cluster.TopicID{2}, Name: "default", Partitions: one, DefaultReplicas: true},
		},
	})
	image := restoredImage(old, func(*cluster.Topic) bool { return true }, []raft.NodeID{1, 2, 3}, false)
	for name, want := range map[string]int{"chosen": 1, "default": 3} {
		if got := image.TopicsByName[name].Partitions[0].Replicas; len(got) != want {
			t.Errorf("%s has the replicas %v, want %d", name, got, want)
		}
	}
}
