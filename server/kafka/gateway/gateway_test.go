package gateway

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/parts"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/kafka/facts"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
)

// brokers are three brokers. Partition p of topic "t" and coordinator shard p are led by broker
// p+1. The tests ask broker 1.
type brokers struct {
	*testing.T
	network peertest.Network
	image   *metadata.Image
	client  *Client

	mu      sync.Mutex
	leaders map[int32]raft.NodeID // of topic and shards, as the brokers know them
	truth   map[int32]raft.NodeID // as it is, if that differs
	dead    map[raft.NodeID]bool
	log     []string // requests that brokers answered
	answer  func(node raft.NodeID, req kmsg.Request, resp kmsg.Response)
}

var (
	topicID = metadata.TopicID{7}
	caller  = access.Caller{Principal: acl.User("alice"), Host: "/10.0.0.1", Listener: "WEB", ClientID: "web", Token: true}
)

func newBrokers(t *testing.T) *brokers {
	b := &brokers{
		T: t, image: metadata.NewImage(), leaders: map[int32]raft.NodeID{0: 1, 1: 2, 2: 3},
		truth: map[int32]raft.NodeID{}, dead: map[raft.NodeID]bool{},
	}
	topic := &metadata.Topic{ID: topicID, Name: "t", Partitions: make([]metadata.Partition, 3)}
	shards := &metadata.Topic{
		ID: metadata.CoordinatorTopic, Name: metadata.OffsetsTopic, Partitions: make([]metadata.Partition, 3),
	}
	b.image.SetTopic(topic)
	b.image.SetTopic(shards)
	for node := raft.NodeID(1); node <= 3; node++ {
		b.image.Brokers[node] = metadata.Broker{ID: node}
		g := New(Config{
			Node: node, Trusted: true, Local: &local{b, node}, Peers: b.network.Node(node),
			Image: func() *metadata.Image { return b.image }, Leader: b.leader, Alive: b.alive,
			Shard: func(key string) int32 { return int32(key[0] - '0') },
		})
		if node == 1 {
			b.client = g.Client(caller)
		}
	}
	b.network.Fault = func(_ context.Context, _, to raft.NodeID, _ uint8) error {
		if !b.alive(to) {
			return raft.ErrUnreachable
		}
		return nil
	}
	return b
}

func (b *brokers) leader(_ metadata.TopicID, p int32) raft.Leadership {
	b.mu.Lock()
	defer b.mu.Unlock()
	return raft.Leadership{Leader: b.leaders[p]}
}

func (b *brokers) alive(node raft.NodeID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.dead[node]
}

// leads says whether a broker leads a partition or shard in truth.
func (b *brokers) leads(node raft.NodeID, p int32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if leader, moved := b.truth[p]; moved {
		return node == leader
	}
	return b.leaders[p] == node
}

// local is a broker that answers what it leads.
type local struct {
	*brokers

	node raft.NodeID
}

func (l *local) Versions(key int16) (lowest, highest int16, ok bool) {
	req := kmsg.RequestForKey(key)
	return 0, req.MaxVersion(), key != int16(kmsg.Vote)
}

func (l *local) DoEncoded(ctx context.Context, from access.Caller, key, version int16, body []byte) ([]byte, error) {
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	if err := req.ReadFrom(body); err != nil {
		return nil, err
	}
	resp, err := l.Do(ctx, from, req)
	if err != nil {
		return nil, err
	}
	return resp.AppendTo(nil), nil
}

func (l *local) Do(_ context.Context, from access.Caller, req kmsg.Request) (kmsg.Response, error) {
	if from != caller {
		return nil, fmt.Errorf("caller %+v", from)
	}
	var asked []string
	note := func(of parts.Part) { asked = append(asked, fmt.Sprint(of.Name, of.Partition)) }
	coordinate := func(key string) kmsg.Response {
		if asked = []string{key}; !l.leads(l.node, int32(key[0]-'0')) {
			return parts.Refuse(req, kerr.NotCoordinator)
		}
		return req.ResponseKind()
	}
	resp := req.ResponseKind()
	switch handler.Facts()[kmsg.Key(req.Key())].At {
	case facts.Leaders:
		parts.Each(req, note)
		resp = parts.Refuse(req, kerr.NotLeaderForPartition)
		topics := reflect.ValueOf(resp).Elem().FieldByName("Topics")
		for i := range topics.Len() {
			list := topics.Index(i).FieldByName("Partitions")
			for j := range list.Len() {
				p := list.Index(j)
				switch n := int32(p.FieldByName("Partition").Int()); {
				case n > 2:
					p.FieldByName("ErrorCode").SetInt(int64(kerr.UnknownTopicOrPartition.Code))
				case l.leads(l.node, n):
					p.FieldByName("ErrorCode").SetInt(0)
				}
			}
		}
	case facts.GroupCoordinator:
		resp = coordinate(parts.Group(req))
	case facts.TransactionCoordinator:
		if id, ok := parts.TransactionalID(req); ok {
			resp = coordinate(id)
		}
	case facts.Coordinators:
		parts.Each(req, func(of parts.Part) { asked = append(asked, of.Name) })
		resp = parts.Refuse(req, kerr.GroupAuthorizationFailed)
	case facts.AnyBroker, facts.Everybody:
	}
	if l.answer != nil {
		l.answer(l.node, req, resp)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.log = append(l.log, fmt.Sprintf("%d: %s v%d %s", l.node, kmsg.NameForKey(req.Key()), req.GetVersion(), strings.Join(asked, " ")))
	return resp, nil
}

// answered returns the requests that brokers have answered since the last call.
func (b *brokers) answered() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	slices.Sort(b.log)
	text := strings.Join(b.log, "\n")
	b.log = nil
	return text
}

func produceTo(parts ...int32) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	t := kmsg.NewProduceRequestTopic()
	t.Topic = "t"
	for _, partition := range parts {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = partition, []byte{1}
		t.Partitions = append(t.Partitions, p)
	}
	req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{t}
	return req
}

// codes returns the error of each partition of a response.
func codes(t *testing.T, resp kmsg.Response) map[int32]int16 {
	t.Helper()
	found := map[int32]int16{}
	if n := reflect.ValueOf(resp).Elem().FieldByName("Topics").Len(); n != 1 {
		t.Errorf("%d topics in the response", n)
	}
	parts.Each(resp, func(of parts.Part) { found[of.Partition] = of.Code })
	return found
}

func TestPartsOfARequest(t *testing.T) {
	b := newBrokers(t)
	for _, test := range []struct {
		parts []int32
		want  string
	}{
		{[]int32{0, 1, 2}, "1: Produce v12 t0\n2: Produce v12 t1\n3: Produce v12 t2"},
		{[]int32{2}, "3: Produce v12 t2"},
		{[]int32{0, 9}, "1: Produce v12 t0 t9"}, // this broker says that there is no partition 9
	} {
		resp, err := b.client.Request(t.Context(), produceTo(test.parts...))
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(t, resp); len(got) != len(test.parts) {
			t.Errorf("answers %v for partitions %v", got, test.parts)
		}
		if got := b.answered(); got != test.want {
			t.Errorf("%s\nwant\n%s", got, test.want)
		}
	}
}

// A leader that has moved is followed, and nobody gets records twice.
func TestFollowLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.truth[1] = 3
		go func() {
			time.Sleep(time.Second)
			b.mu.Lock()
			defer b.mu.Unlock()
			b.leaders[1] = 3
		}()
		resp, err := b.client.Request(t.Context(), produceTo(0, 1))
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(t, resp); got[0] != 0 || got[1] != 0 || len(got) != 2 {
			t.Errorf("errors %v", got)
		}
		if got := b.answered(); strings.Count(got, "t0") != 1 || strings.Count(got, "3: Produce v12 t1") != 1 {
			t.Errorf("%s", got)
		}
	})
}

// Each partition is asked for once, also if leaders move while the request is divided.
func TestLeadersMoveDuringTheSplit(t *testing.T) {
	b := newBrokers(t)
	calls := 0
	moving := func(parts.Part) raft.NodeID {
		calls++
		return raft.NodeID(1 + calls%3)
	}
	if _, err := b.client.askParts(t.Context(), produceTo(0, 1), moving); err != nil {
		t.Fatal(err)
	}
	got := b.answered()
	if strings.Count(got, "t0") != 1 || strings.Count(got, "t1") != 1 {
		t.Errorf("the brokers answered\n%s", got)
	}
}

func TestLeadersThatStayAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.dead[2] = true
		begun := time.Now()
		resp, err := b.client.Request(t.Context(), produceTo(0, 1))
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(t, resp); got[0] != 0 || got[1] != kerr.LeaderNotAvailable.Code {
			t.Errorf("errors %v", got)
		}
		if took := time.Since(begun); took < followTimeout || took > followTimeout+time.Second {
			t.Errorf("followed the leader for %v", took)
		}
	})
}

// If the connection breaks, nobody knows whether the records were written. So they are not sent
// again.
func TestBrokenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		calls := 0
		b.network.Fault = func(context.Context, raft.NodeID, raft.NodeID, uint8) error {
			if calls++; calls == 1 {
				return raft.ErrUnreachable
			}
			return nil
		}
		resp, err := b.client.Request(t.Context(), produceTo(1))
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(t, resp); got[1] != kerr.NetworkException.Code || calls != 1 {
			t.Errorf("errors %v after %d calls", got, calls)
		}
		list := kmsg.NewPtrListOffsetsRequest()
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic, topic.Partitions = "t", []kmsg.ListOffsetsRequestTopicPartition{{Partition: 1}}
		list.Topics = append(list.Topics, topic)
		calls = 0
		resp, err = b.client.Request(t.Context(), list)
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(t, resp); got[1] != 0 || calls != 2 {
			t.Errorf("a harmless request: errors %v after %d calls", got, calls)
		}
	})
}

func TestUntrustedBrokers(t *testing.T) {
	b := newBrokers(t)
	New(Config{Node: 2, Local: &local{b, 2}, Peers: b.network.Node(2)})
	if _, err := b.client.Request(t.Context(), produceTo(1)); err == nil || !strings.Contains(err.Error(), ErrUntrusted.Error()) {
		t.Errorf("%v", err)
	}
	if got := b.answered(); got != "" {
		t.Errorf("answered %s", got)
	}
}

func TestFetchFromSeveralLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		begun := time.Now()
		b.answer = func(node raft.NodeID, request kmsg.Request, response kmsg.Response) {
			req, resp := request.(*kmsg.FetchRequest), response.(*kmsg.FetchResponse)
			if req.SessionEpoch != -1 {
				t.Errorf("session epoch %d", req.SessionEpoch)
			}
			if time.Since(begun) > time.Second && node == 3 {
				resp.Topics[0].Partitions[0].RecordBatches = []byte("records")
				return
			}
			time.Sleep(time.Duration(req.MaxWaitMillis) * time.Millisecond)
		}
		req := kmsg.NewPtrFetchRequest()
		topic := kmsg.NewFetchRequestTopic()
		for partition := range int32(3) {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition = partition
			topic.Partitions = append(topic.Partitions, p)
		}
		topic.TopicID = topicID
		req.MaxWaitMillis, req.MinBytes, req.Topics = 30_000, 1, []kmsg.FetchRequestTopic{topic}
		resp, err := b.client.Request(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		bytes, _, _ := fetched(resp)
		if took := time.Since(begun); bytes != len("records") || took > 2*time.Second || len(codes(t, resp)) != 3 {
			t.Errorf("%d bytes after %v: %+v", bytes, took, resp)
		}
	})
}

// A fetch that wants no bytes is answered at once, as by a broker.
func TestFetchWithoutMinBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.answer = func(raft.NodeID, kmsg.Request, kmsg.Response) { time.Sleep(time.Millisecond) }
		req := kmsg.NewPtrFetchRequest()
		topic := kmsg.NewFetchRequestTopic()
		topic.TopicID, topic.Partitions = topicID, append(topic.Partitions, kmsg.NewFetchRequestTopicPartition())
		req.MaxWaitMillis, req.MinBytes, req.Topics = 500, 0, append(req.Topics, topic)
		if _, err := b.client.Request(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		if got := b.answered(); strings.Contains(got, "\n") {
			t.Errorf("the leader was asked %d times", 1+strings.Count(got, "\n"))
		}
	})
}

// A caller over its quota waits before its next request.
func TestThrottledCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.answer = func(_ raft.NodeID, _ kmsg.Request, resp kmsg.Response) {
			resp.(kmsg.SetThrottleResponse).SetThrottle(5000)
		}
		begun := time.Now()
		for i := range 3 {
			if _, err := b.client.Request(t.Context(), produceTo(0, 1)); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begun); took != time.Duration(i)*5*time.Second {
				t.Errorf("request %d after %v", i, took)
			}
		}
		begun = time.Now()
		if _, err := b.client.Request(t.Context(), kmsg.NewPtrShareAcknowledgeRequest()); err != nil || time.Since(begun) > 0 {
			t.Errorf("an acknowledgement waits for %v: %v", time.Since(begun), err)
		}
	})
}

func TestCoordinators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.truth[2] = 2 // shard 2 moves there in a moment
		go func() {
			time.Sleep(time.Second)
			b.mu.Lock()
			defer b.mu.Unlock()
			b.leaders[2] = 2
		}()
		commit := kmsg.NewPtrOffsetCommitRequest()
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic, topic.Partitions = "t", []kmsg.OffsetCommitRequestTopicPartition{{}}
		commit.Group, commit.Topics = "2-group", append(commit.Topics, topic)
		resp, err := b.client.Request(t.Context(), commit)
		if err != nil {
			t.Fatal(err)
		}
		if code := parts.FirstCode(resp); code != 0 {
			t.Errorf("error %d", code)
		}
		if got := b.answered(); strings.Count(got, "2: OffsetCommit v9 2-group") != 1 || !strings.Contains(got, "3: OffsetCommit v9 2-group") {
			t.Errorf("%s", got)
		}
		describe := kmsg.NewPtrDescribeGroupsRequest()
		describe.Groups = []string{"0a", "1a", "0b", "2a"}
		resp, err = b.client.Request(t.Context(), describe)
		if err != nil {
			t.Fatal(err)
		}
		if got := b.answered(); got != "1: DescribeGroups v6 0a 0b\n2: DescribeGroups v6 1a 2a" || len(resp.(*kmsg.DescribeGroupsResponse).Groups) != 4 {
			t.Errorf("%s\n%+v", got, resp)
		}
		if _, err = b.client.Request(t.Context(), kmsg.NewPtrInitProducerIDRequest()); err != nil {
			t.Fatal(err)
		}
		if _, err = b.client.Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err != nil {
			t.Fatal(err)
		}
		if got := b.answered(); got != "1: InitProducerID v5 \n1: ListGroups v5 \n2: ListGroups v5 \n3: ListGroups v5 " {
			t.Errorf("%s", got)
		}
	})
}

// Records that another broker has locked for a member reach the caller, even if it has stopped
// waiting. So it can release them.
func TestShareFetchOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		group, id := "group", "detached-member"
		ended := make(chan struct{})
		b.answer = func(_ raft.NodeID, req kmsg.Request, response kmsg.Response) {
			switch req := req.(type) {
			case *kmsg.ShareFetchRequest:
				<-ended
				response.(*kmsg.ShareFetchResponse).AcquisitionLockTimeoutMillis = 7
			case *kmsg.ShareAcknowledgeRequest:
				if *req.GroupID != group || *req.MemberID != id || req.ShareSessionEpoch != finalEpoch {
					t.Errorf("got %+v", req)
				}
				close(ended)
			}
		}
		fetch := kmsg.NewPtrShareFetchRequest()
		fetch.GroupID, fetch.MemberID, fetch.MaxWaitMillis = &group, &id, 60_000
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		resp, err := b.client.Broker(2).Request(ctx, fetch)
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.(*kmsg.ShareFetchResponse).AcquisitionLockTimeoutMillis; got != 7 {
			t.Errorf("got another answer: %d", got)
		}
	})
}

func (*local) Leaders(access.Caller, string) (_ queueing.Leaders, ok bool) { return }
