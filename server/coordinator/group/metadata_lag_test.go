package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

// failoverToLaggard lets a node with older metadata lead, and returns what lets it catch up.
func (h *harness) failoverToLaggard(older *fakeTopics) (catchUp func()) {
	current := *h.topics
	*h.topics = *older
	h.failover()
	return func() { *h.topics = current }
}

func TestFetchWaitsForTheMetadataOfATopic(t *testing.T) {
	h := newHarness(t)
	h.topics.remove("t")
	h.topics.create("t", 3)
	h.commit("g", 0, 7)
	catchUp := h.failoverToLaggard(newFakeTopics("t"))
	h.expect("the node knows the old topic", h.fetched("g", 0, false), "COORDINATOR_LOAD_IN_PROGRESS")
	h.expect("another group", h.fetched("other", 0, false), "-1")
	catchUp()
	h.expect("it knows the new one", h.fetched("g", 0, false), "7")
}

func TestDescribeShareOffsetsWaitsForTheMetadataOfATopic(t *testing.T) {
	h := newHarness(t)
	h.topics.version++
	h.topics.partitions["t"] = 4
	convergeShares(h.sharer("a", "t"))
	describe := func() string {
		req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}
		d := (*h.send("c", req)).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
		if len(d.Topics) > 0 {
			return d.Topics[0].Topic
		}
		return errorName(d.ErrorCode)
	}
	catchUp := h.failoverToLaggard(newFakeTopics())
	h.expect("the node does not know the topic", describe(), "COORDINATOR_LOAD_IN_PROGRESS")
	catchUp()
	h.expect("it does", describe(), "t")
	h.failoverToLaggard(newFakeTopics("t"))
	h.expect("a node does not know its last partition", describe(), "COORDINATOR_LOAD_IN_PROGRESS")
}

// An empty list would tell the client that the queue has no group.
func TestReadersOfAnUnknownTopicAreListed(t *testing.T) {
	h := newHarness(t)
	h.alter("g", "t", 0, 0, 0)
	readers := func(topic string) (names string) {
		req := kmsg.NewPtrListGroupsRequest()
		req.UnknownTags.Set(tagged.Readers, []byte(topic))
		for _, g := range (*h.send("c", req)).(*kmsg.ListGroupsResponse).Groups {
			names += g.Group
		}
		return names
	}
	catchUp := h.failoverToLaggard(newFakeTopics())
	h.expect("the node does not know the topic", readers("t"), "g")
	catchUp()
	h.expect("it does", readers("t"), "g")
	h.expect("another topic", readers("u"), "")
	h.deleteGroup("g")
	h.expect("the group is deleted", readers("t"), "")
}

func TestDeleteShareOffsetsWaitsForTheMetadataOfATopic(t *testing.T) {
	h := newHarness(t)
	h.alter("g", "t", 0, 0, 0)
	catchUp := h.failoverToLaggard(newFakeTopics())
	code, _, _ := strings.Cut(h.deleteShareOffsets("g", "t"), ":")
	h.expect("the node does not know the topic", code, "COORDINATOR_LOAD_IN_PROGRESS")
	catchUp()
	h.expect("it does", h.deleteShareOffsets("g", "t"), "t:ok ")
}

func TestStreamsHeartbeatWaitsForTheMetadata(t *testing.T) {
	h := newHarness(t)
	a := h.streams("a", "p")
	a.beat()
	h.commit("other", 0, 7)
	catchUp := h.failoverToLaggard(newFakeTopics())
	code, _, _ := strings.Cut(a.beat(), ":")
	h.expect("the node does not know the source topics", code, "COORDINATOR_LOAD_IN_PROGRESS")
	catchUp()
	h.expect("it does", a.beat(), "ok")
}

// A share partition that is left behind would keep the messages of a queue forever.
func TestSharePartitionsOfAnUnknownTopicAreNotTakenForDeleted(t *testing.T) {
	h := newHarness(t)
	h.alter("g", "t", 0, 0, 0)
	catchUp := h.failoverToLaggard(newFakeTopics())
	h.shares.err = kerr.UnknownTopicOrPartition
	h.deleteGroup("g")
	catchUp()
	h.shares.err = nil
	h.advance(time.Minute)
	h.expect("share partitions", h.sharesOf("g"), "")
}
