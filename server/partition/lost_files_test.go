package partition

import (
	"errors"
	"path"
	"testing"

	"balsa/raft"
)

var replicaDir = path.Join("data/logs", raft.GroupID{Topic: topicID}.String())

func TestFilesThatComeBackAreUsed(t *testing.T) {
	for _, moved := range []string{"data/logs", replicaDir, replicaDir + "/00000000000000000000.log"} {
		f := newFixture(t, nil)
		_, err := f.produce(records(t, -1, -1, -1, "x"))
		f.must(err)
		f.stop()
		f.must(f.fs.Rename(moved, "data/away"))
		f.start()
		if occurrence, _ := f.manager.Damaged(raft.GroupID{Topic: topicID}); occurrence == 0 {
			t.Errorf("%s is not missed", moved)
		}
		if moved == "data/logs" {
			f.must(f.fs.Remove(moved)) // it is empty
		}
		if exists, err := f.fs.Exists(moved); exists || err != nil {
			t.Fatalf("%s was created: %v", moved, err)
		}
		f.manager.retryAside()
		f.must(f.fs.Rename("data/away", moved))
		if f.manager.retryAside(); len(f.manager.Groups()) > 0 {
			t.Errorf("%s: opened while the files may still change", moved)
		}
		if f.manager.retryAside(); len(f.values(0)) != 1 {
			t.Errorf("%s: values %v", moved, f.values(0))
		}
	}
}

func TestNothingIsCreatedWhileTheVolumeIsAway(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.fs.Rename("data/logs", "data/away"))
	err := f.manager.checkPresent(&localReplica{dir: "data/logs/new"})
	if err == nil || errors.Is(err, raft.ErrLostLog) {
		t.Errorf("a new replica: %v", err)
	}
	f.must(f.fs.Rename("data/away", "data/logs"))
}
