//go:build archive

package archive

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"balsa/server/partition/catalog"
	"balsa/test/archive/stores"
)

// deleteDelay is longer than the 5 s between two looks of a node for deleted topics.
const deleteDelay = 10 * time.Second

// TestDeleteDelay deletes two tiered topics of a cluster without a backup. The second goes while
// the store is away, and all nodes restart before it is back.
func TestDeleteDelay(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		setAway := s.outage()
		s.Use("", s.options(3, "--archive-delete-delay", deleteDelay.String()))
		folders, values := map[string]string{}, map[string][]string{}
		for _, topic := range []string{"kept", "first", "second"} {
			s.createTiered(topic, 1)
			values[topic] = s.write(topic, topic)
		}
		topics, err := s.Admin.ListTopics(s.Within(waitTimeout))
		s.Must(err)
		for name, topic := range topics {
			s.AwaitArchived(name)
			folders[name] = catalog.TopicFolder(topic.ID) + "/"
		}

		segments, deleted := s.names(folders["first"]), time.Now()
		s.balsa("topic", "delete", "first", "--yes")
		s.awaitDeletion(folders["first"], segments, deleted)

		segments = s.names(folders["second"])
		setAway(true)
		deleted = time.Now()
		s.balsa("topic", "delete", "second", "--yes")
		for _, n := range s.Cluster.Nodes {
			s.Must(n.Stop(waitTimeout))
		}
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		setAway(false)
		s.awaitDeletion(folders["second"], segments, deleted)
		s.reads("kept", values["kept"])
	})
}

// outage returns a function that takes the store away, or brings it back. Call it before the
// cluster starts.
func (s *suite) outage() (setAway func(bool)) {
	if s.store.Endpoint != "" {
		proxy := stores.NewProxy(s, s.store)
		s.store = proxy.Store
		return func(away bool) { proxy.Set(stores.Faults{Outage: away}) }
	}
	return func(away bool) {
		if folder := s.store.Location; away {
			s.Must(os.Rename(folder, folder+"-away"))
		} else {
			s.Must(os.Rename(folder+"-away", folder))
		}
	}
}

// awaitDeletion waits until a topic's folder is empty. None of its segments may go before the delay
// has passed.
func (s *suite) awaitDeletion(folder string, segments []string, deleted time.Time) {
	s.Helper()
	if len(segments) == 0 {
		s.Fatalf("%s has no segments: the test proves nothing", folder)
	}
	s.Eventually("the segments go", waitTimeout, func(context.Context) error {
		time.Sleep(400 * time.Millisecond) // each attempt lists the store
		left := s.names(folder)
		gone := slices.ContainsFunc(segments, func(name string) bool { return !slices.Contains(left, name) })
		if waited := time.Since(deleted); gone && waited < deleteDelay {
			s.Fatalf("%v after the deletion, only %v are left of %v", waited, left, segments)
		}
		if len(left) > 0 {
			return fmt.Errorf("the store has %v", left)
		}
		return nil
	})
}
