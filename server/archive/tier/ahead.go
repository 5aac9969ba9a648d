package tier

import (
	"context"
	"path"
	"slices"

	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// These functions look for signs that a node's disk is older than the archive. They are for a node
// whose lease cannot tell, because the store has none.

// Ahead looks for a segment that begins beyond the end of its partition's log. It returns "" if
// there is none.
func Ahead(ctx context.Context, s store.Store, led []replica.Leader) (string, error) {
	const mostPartitions = 100
	folders, err := s.List(ctx, catalog.Root)
	led = slices.DeleteFunc(slices.Clone(led), func(l replica.Leader) bool {
		return !slices.Contains(folders, path.Base(catalog.TopicFolder(l.ID.Topic))+"/")
	})
	for i := 0; i < min(len(led), mostPartitions) && err == nil; i++ {
		var names []string
		names, err = s.List(ctx, string(led[i].Folder()))
		for _, name := range names {
			if o, ok := catalog.ParseObject(name); ok && led[i].EndsBefore(ctx, o.Base+1) {
				return "the archive has later records of " + led[i].Name, nil
			}
		}
	}
	return "", err
}

// UnmarkedTopic looks for the folder of a topic that is not known, and not marked as deleted.
func UnmarkedTopic(ctx context.Context, s store.Store, known func([16]byte) bool) (_ [16]byte, found bool, err error) {
	folders, err := s.List(ctx, catalog.Root)
	for i := 0; i < len(folders) && err == nil; i++ {
		if topic, ok := catalog.ParseTopicFolder(folders[i]); ok && !known(topic) {
			var names []string
			names, err = s.List(ctx, catalog.TopicFolder(topic))
			if _, marked := deletedAt(names, 1); len(names) > 0 && !marked {
				return topic, true, nil
			}
		}
	}
	return [16]byte{}, false, err
}
