package tier

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/store"
)

// Topics returns a function that says whether a topic exists. It must know every topic that was
// created before the call.
type Topics func(context.Context) (exists func(topic [16]byte) bool, err error)

// deletedPrefix begins the name of an empty object in the folder of a deleted topic. The rest is
// the time at which that was noticed, in ms since 1970.
const deletedPrefix = "deleted-"

// SweepTopics deletes the segments of deleted topics, once no backup refers to them. One node of
// the cluster calls it now and then.
func (t *Tier) SweepTopics(ctx context.Context, topics Topics) error {
	// The listing comes first: a folder in it belongs to a topic that was created before.
	folders, err := t.Store.List(ctx, catalog.Root)
	if err != nil || len(folders) == 0 {
		return err
	}
	exists, err := topics(ctx)
	if err != nil {
		return err
	}
	for _, name := range folders {
		if topic, ok := catalog.ParseTopicFolder(name); ok && !exists(topic) {
			if err := t.sweepTopic(ctx, catalog.TopicFolder(topic)); err != nil {
				return fmt.Errorf("delete the segments of a deleted topic: %w", err)
			}
		}
	}
	return nil
}

func (t *Tier) sweepTopic(ctx context.Context, folder string) error {
	keep, err := t.Keep(ctx)
	if err != nil {
		return err
	}
	if keep == 0 {
		return store.DeleteFolder(ctx, t.Store, folder)
	}
	names, err := t.Store.List(ctx, folder)
	if err != nil || len(names) == 0 { // some stores list a folder for a while after its last object has gone
		return err
	}
	for _, name := range names {
		if since, err := strconv.ParseInt(strings.TrimPrefix(name, deletedPrefix), 10, 64); err == nil {
			if time.Since(time.UnixMilli(since)) < keep {
				return nil
			}
			return store.DeleteFolder(ctx, t.Store, folder) // by the order of names, the note goes last
		}
	}
	return t.Store.Put(ctx, folder+"/"+deletedPrefix+strconv.FormatInt(time.Now().UnixMilli(), 10), strings.NewReader(""), 0)
}
