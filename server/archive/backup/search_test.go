package backup

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/server/archive/object"
	"balsa/server/metadata"
)

func newTopic(n int, name string) metadata.TopicCreated {
	id := metadata.TopicID{9, byte(n), byte(n >> 8), byte(n >> 16)}
	return metadata.TopicCreated{Topic: metadata.Topic{ID: id, Name: name, Partitions: make([]metadata.Partition, 1)}}
}

// writeCopies writes a week of full copies without changes, and returns their times. Topic "long"
// lives from a tenth to half of the week, and "brief" only in the copy after a third. With churn each
// copy has a new topic.
func (f *fixture) writeCopies(copies int, churn bool) (times []int64) {
	image := f.Image.Apply(2, []metadata.Record{
		metadata.ConfigChanged{
			Scope: metadata.ScopeGroup, Group: "g", Key: "k", Value: new(strings.Repeat("x", 20_000)),
		},
	})
	for i := range copies {
		at := f.now.Add(7 * 24 * time.Hour / time.Duration(copies) * time.Duration(i)).UnixMilli()
		var topics []metadata.Record
		if copies/10 <= i && i < copies/2 {
			topics = append(topics, newTopic(copies, "long"))
		}
		if i == copies/3 {
			topics = append(topics, newTopic(copies+1, "brief"))
		}
		if churn {
			topics = append(topics, newTopic(i, fmt.Sprint("guest-", i)))
		}
		if churn || i == copies/10 || i == copies/3 {
			f.Store.Set(f.writer.Timeline.path(newName(at, 1, 0, kindSnapshots)), nil)
		}
		f.Store.Set(f.writer.Timeline.path(newName(at, 1, partAlone, kindMetadata)),
			object.AppendTable(nil, &metadataTable{image.Apply(3, topics).BackupSnapshot()}))
		times = append(times, at)
	}
	return times
}

func TestASearchBisectsFullCopies(t *testing.T) {
	for _, churn := range []bool{false, true} {
		var read []int64
		for _, copies := range []int{1500, 4500} {
			f := newFixture(t)
			times := f.writeCopies(copies, churn)
			m, last := f.metered(), times[copies-1]
			find := func(name string, at int64, first, next int) {
				t.Helper()
				found, err := f.reader().Candidates(t.Context(), []string{name}, times[0], last, at)
				f.Must(err)
				if got := found.Topics; len(got) != min(next, 1) || (found.Caveat() != "") != churn ||
					next > 0 && (got[0].Created != times[first] || got[0].Deleted != times[next]) {
					t.Errorf("%d copies, churn %t: %s is %+v", copies, churn, name, found)
				}
			}
			find("long", Latest, copies/10, copies/2)
			find("never", Latest, 0, 0)
			find("brief", times[copies/3], copies/3, copies/3+1)
			all, err := f.reader().Topics(t.Context(), times[0], last)
			if f.Must(err); !churn && (len(all.Topics) != 3 || all.Named("brief")[0].Deleted != times[copies/3+1]) {
				t.Errorf("%d copies: the list has %+v", copies, all)
			}
			read = append(read, m.read.Load())
		}
		if t.Log(read); read[1] > read[0]*3/2 {
			t.Errorf("churn %t: three times the copies take %d bytes", churn, read)
		}
	}
}

func TestASearchReadsAnIndexForEachHour(t *testing.T) {
	const hours = 12
	var requests []int64
	for _, perHour := range []int{10, 40} {
		synctest.Test(t, func(t *testing.T) {
			f := newQueuesFixture(t, 0)
			f.now = f.now.Truncate(time.Hour)
			for i := range hours * perHour {
				deletion := f.declare(fmt.Sprint("guest-", i), routing.Holder{})
				f.round()
				f.amqp(deletion)
				f.now = f.now.Add(time.Hour/time.Duration(perHour) - Period)
			}
			f.Must(f.writer.Finish(t.Context()))
			r, m := f.reader(), &meter{Store: f.Store}
			r.store = m
			found, err := r.Candidates(t.Context(), []string{"guest-15", "never"}, 0, f.writer.last, Latest)
			if f.Must(err); len(found.Topics) != 1 || found.Topics[0].Deleted == 0 || found.Unread != 0 {
				t.Errorf("found %+v", found)
			}
			requests = append(requests, m.requests.Load())
		})
	}
	if most := int64(2*hours + leastSeries/objectCost + 4); requests[0] > most || requests[1] > most {
		t.Errorf("%d requests, want at most %d", requests, most)
	}
}
