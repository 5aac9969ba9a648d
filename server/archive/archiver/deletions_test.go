package archiver

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/server/metadata"
)

func TestTheEvidenceOfADeletionOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		early, late := metadata.TopicID{1}, metadata.TopicID{2}
		d := newDeletions(fs, "archive")
		d.Applied(nil, []metadata.Record{metadata.TopicDeleted{ID: early}, metadata.FeatureSet{}})
		time.Sleep(time.Minute)
		d.Applied(nil, []metadata.Record{metadata.TopicDeleted{ID: late}})
		d.save() // fails, because the directory is missing
		if err := fs.MkdirAll("archive"); err != nil {
			t.Fatal(err)
		}
		for _, want := range []int{2, 1} {
			d.save()
			if topics, _ := newDeletions(fs, "archive").pending(); len(topics) != want || topics[late].IsZero() {
				t.Errorf("after a restart: %v, want %d topics", topics, want)
			}
			d.forget(time.Now())
		}
	})
}
