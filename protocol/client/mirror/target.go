package mirror

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// ledInTarget is a partition, or something that has one.
type ledInTarget interface {
	key() partitionKey
	targetLeader() int32
}

// answer is a broker's answer for one partition.
type answer[T any] struct {
	value T
	err   error
}

// answers has an answer for each partition that a request has asked for.
type answers[T any] map[partitionKey]answer[T]

// unanswered returns the answers of a request before its response is read. err is the error of the
// whole request, or nil.
func unanswered[T any, P ledInTarget](asked []P, err error) answers[T] {
	all := make(answers[T], len(asked))
	for _, p := range asked {
		all[p.key()] = answer[T]{err: cmp.Or(err, errNoAnswer)}
	}
	return all
}

// askLeaders sends each leader of the target its partitions, all at once.
func askLeaders[T any, P ledInTarget](
	ctx context.Context, m *Mirror, partitions []P, ask func(context.Context, kmsg.Requestor, []P) answers[T],
) answers[T] {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	led := map[int32][]P{}
	for _, p := range partitions {
		led[p.targetLeader()] = append(led[p.targetLeader()], p)
	}
	all := unanswered[T](led[-1], errNoLeader)
	delete(led, -1)
	var mu sync.Mutex // guards all
	var asking sync.WaitGroup
	for node, own := range led {
		asking.Go(func() {
			answered := ask(ctx, m.Target.Broker(int(node)), own)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(all, answered)
		})
	}
	asking.Wait()
	return all
}

// listRequest returns a ListOffsets request. epoch returns the leader epoch that a partition must have.
func listRequest(partitions []partition, timestamp int64, epoch func(partition) int32) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	for same := range byTopic(partitions) {
		rt := kmsg.ListOffsetsRequestTopic{Topic: same[0].topic.name}
		for _, p := range same {
			rp := kmsg.NewListOffsetsRequestTopicPartition()
			rp.Partition, rp.Timestamp, rp.CurrentLeaderEpoch = p.index, timestamp, epoch(p)
			rt.Partitions = append(rt.Partitions, rp)
		}
		req.Topics = append(req.Topics, rt)
	}
	return req
}

// The timestamps with which ListOffsets asks for the ends of a log.
const latest, earliest = -1, -2

// readStates asks a leader of the target for the states of its partitions.
func readStates(ctx context.Context, leader kmsg.Requestor, partitions []partition) answers[mirroring.State] {
	req := listRequest(partitions, latest, func(partition) int32 { return -1 })
	req.UnknownTags.Set(tagged.MirrorState, nil)
	resp, err := req.RequestWith(ctx, leader)
	all := unanswered[mirroring.State](partitions, err)
	if err != nil {
		return all
	}
	for _, st := range resp.Topics {
		for _, sp := range st.Partitions {
			a := answer[mirroring.State]{err: kerr.ErrorForCode(sp.ErrorCode)}
			if a.err == nil && wire.Decode(protocol.BytesTag(&sp.UnknownTags, tagged.MirrorState), &a.value) != nil {
				a.err = errors.New("the topic is no mirror")
			}
			all[partitionKey{st.Topic, sp.Partition}] = a
		}
	}
	return all
}
