package queue

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeFindsTheNextCoordinator(t *testing.T) {
	q := newQueue(t, nil)
	var conns sync.Map
	queues := New(q.connect(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			conns.Store(c, nil)
		}
		return c, err
	})))
	if _, err := queues.Describe(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if err := q.cluster.RemoveNode(q.cluster.CoordinatorFor("g")); err != nil {
		t.Fatal(err)
	}
	for c := range conns.Range { // a removed node of kfake still answers on its old connections
		_ = c.(net.Conn).Close()
	}
	if _, err := queues.Describe(t.Context(), "g"); err != nil {
		t.Errorf("after the coordinator has died: %v", err)
	}
}

func TestRemoveSubscriptionFindsTheNextCoordinator(t *testing.T) {
	q := newQueue(t, nil)
	q.cluster.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		filter := []kmsg.DescribeConfigsResponseResourceConfig{{Name: ConfigFilter + "q", Value: new(everything)}}
		resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g", Configs: filter}}
		return resp, nil, true
	})
	queues := New(q.client)
	if _, err := queues.Describe(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	for before := q.cluster.CoordinatorFor("g"); q.cluster.CoordinatorFor("g") == before; {
		q.cluster.RehashCoordinators()
	}
	// kfake does not know the group, so only its coordinator answers GROUP_ID_NOT_FOUND.
	if err := queues.RemoveSubscription(t.Context(), "g", "q"); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("after the coordinator has moved: %v", err)
	}
}

// The coordinator deletes the group, but fails over before it answers.
func TestRepeatedDeletionOfGroupsSucceeds(t *testing.T) {
	codes := []int16{kerr.CoordinatorNotAvailable.Code, kerr.GroupIDNotFound.Code}
	queues := &Queues{client: deletingCoordinator{&codes}}
	if err := queues.deleteGroups(t.Context(), "q", []string{"g"}); err != nil || len(codes) > 0 {
		t.Errorf("%v, with the answers %v left", err, codes)
	}
}

// deletingCoordinator answers each DeleteGroups with the next of its codes.
type deletingCoordinator struct{ codes *[]int16 }

func (c deletingCoordinator) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	if resp, ok := resp.(*kmsg.DeleteGroupsResponse); ok {
		resp.Groups = []kmsg.DeleteGroupsResponseGroup{{Group: "g", ErrorCode: (*c.codes)[0]}}
		*c.codes = (*c.codes)[1:]
	}
	return resp, nil
}
