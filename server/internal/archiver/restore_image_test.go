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
