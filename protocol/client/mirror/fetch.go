package mirror

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchWait is how long the source may hold a fetch that finds nothing.
const fetchWait = 250 * time.Millisecond

// firstFetchByID is the first version of Fetch that names topics by their ids.
const firstFetchByID = 13

// fetchByName is a Fetch request for a source that has topics without ids.
type fetchByName struct{ *kmsg.FetchRequest }

// MaxVersion implements kmsg.Request.
func (fetchByName) MaxVersion() int16 { return firstFetchByID - 1 }

// fetch reads the next records of all located cursors, and moves the cursors behind them. It returns the
// writes in the order of their topics, the fetched bytes, and the number of partitions that it asked for.
func (l *lane) fetch(ctx context.Context) (writes []*write, bytes, asked int) {
	first := min(l.first, len(l.cursors))
	cursors := slices.DeleteFunc(slices.Concat(l.cursors[first:], l.cursors[:first]), func(c *cursor) bool {
		return !c.located
	})
	if len(cursors) == 0 {
		return nil, 0, 0
	}
	sent := time.Now()
	answered := l.send(ctx, cursors)
	if answered == nil {
		return nil, 0, 0
	}
	for _, a := range answered {
		if a.value != nil {
			bytes += len(a.value.RecordBatches)
		}
	}
	l.busy = 0
	var starved, behindServed *cursor
	for i, c := range cursors {
		a := answered[c.key()]
		if a.err != nil {
			l.fail(c, a.err)
			continue
		}
		before, unverified := c.from, c.unverified
		w, err := l.take(c, a.value, sent, bytes == 0)
		switch {
		case err != nil:
			l.fail(c, err)
		case w != nil:
			writes = append(writes, w)
		}
		if c.from > before || unverified && !c.unverified {
			l.busy, behindServed = l.busy+1, cursors[(i+1)%len(cursors)]
		} else if starved == nil && l.busy > 0 && c.located && c.waitsFor(a.value.HighWatermark, l.mode) {
			starved = c
		}
	}
	// Only the first partition with records gets a batch that exceeds the limits.
	if next := cmp.Or(starved, behindServed); next != nil {
		l.first = slices.Index(l.cursors, next)
	}
	slices.SortStableFunc(writes, func(a, b *write) int { return a.topic.compare(b.topic.name) })
	return writes, bytes, len(cursors)
}

// waitsFor says whether the cursor needs records that the source has.
func (c *cursor) waitsFor(sourceEnd int64, mode mode) bool {
	return c.unverified || mode != observing && c.from < sourceEnd
}

// send sends a fetch, and adapts the size of the next one to the link. It returns nil if a quota of the
// source has emptied the answer; the client then delays the next request.
func (l *lane) send(ctx context.Context, cursors []*cursor) answers[*kmsg.FetchResponseTopicPartition] {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	l.size = min(l.size, l.work.fetchBytes)
	sent := time.Now()
	r, err := l.broker.Request(ctx, l.request(cursors))
	if time.Since(sent) > requestTimeout/5 {
		l.size = max(l.size/2, slowFetchBytes)
	} else {
		l.size = min(l.size*2, l.work.fetchBytes)
	}
	resp, _ := r.(*kmsg.FetchResponse)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && len(resp.Topics) == 0 && resp.ThrottleMillis > 0 {
		return nil
	}
	var replaced map[string]error
	if err == nil && resp.Version < firstFetchByID {
		replaced, err = l.findReplaced(ctx, resp)
	}
	all := unanswered[*kmsg.FetchResponseTopicPartition](cursors, atSource(err))
	if err != nil {
		return all
	}
	for _, st := range resp.Topics {
		name := cmp.Or(st.Topic, l.names[st.TopicID])
		for i := range st.Partitions {
			sp := &st.Partitions[i]
			err := cmp.Or(replaced[name], atSource(kerr.ErrorForCode(sp.ErrorCode)))
			all[partitionKey{name, sp.Partition}] = answer[*kmsg.FetchResponseTopicPartition]{sp, err}
		}
	}
	return all
}

// request returns a fetch with read_uncommitted, because aborted batches take offsets too.
func (l *lane) request(cursors []*cursor) kmsg.Request {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch = -1, -1
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, l.size, int32(fetchWait.Milliseconds())
	share, byName := min(max(l.size/max(l.busy, 1), leastFetchBytes), l.size), false
	for same := range byTopic(cursors) {
		t := same[0].topic
		rt := kmsg.FetchRequestTopic{
			Topic: t.name, TopicID: t.source.id, Partitions: make([]kmsg.FetchRequestTopicPartition, len(same)),
		}
		for i, c := range same {
			rp := &rt.Partitions[i]
			rp.Default()
			rp.Partition, rp.CurrentLeaderEpoch = c.index, c.sourceEpoch()
			rp.FetchOffset, rp.PartitionMaxBytes = c.from, share
			if c.unverified {
				rp.FetchOffset = c.last.Next - 1
			}
		}
		req.Topics, byName = append(req.Topics, rt), byName || t.source.id == [16]byte{}
	}
	if byName {
		return fetchByName{req}
	}
	return req
}

// findReplaced checks that the records in an answer to a fetch by name come from the topics that the
// lane knows by these names. It returns an error for each other topic.
func (l *lane) findReplaced(ctx context.Context, fetched *kmsg.FetchResponse) (map[string]error, error) {
	req := kmsg.NewPtrMetadataRequest()
	known, replaced := map[string]*topic{}, map[string]error{}
	for _, st := range fetched.Topics {
		for _, sp := range st.Partitions {
			c := l.byKey[partitionKey{st.Topic, sp.Partition}]
			if c != nil && known[st.Topic] == nil && (len(sp.RecordBatches) > 0 || sp.LogStartOffset > c.start) {
				known[st.Topic], replaced[st.Topic] = c.topic, atSource(errNoAnswer)
				req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: new(st.Topic)})
			}
		}
	}
	if len(known) == 0 {
		return nil, nil
	}
	resp, err := req.RequestWith(ctx, l.broker)
	if err != nil {
		return nil, err
	}
	for _, st := range resp.Topics {
		if st.Topic == nil || known[*st.Topic] == nil {
			continue
		}
		t := known[*st.Topic]
		replaced[t.name] = atSource(kerr.ErrorForCode(st.ErrorCode))
		if st.ErrorCode == 0 && (st.TopicID != t.source.id || resp.ClusterID == nil || *resp.ClusterID != t.cluster) {
			replaced[t.name] = errMadeAnew
		}
	}
	return replaced, nil
}
