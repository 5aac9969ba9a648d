package clitest

import (
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

// NewQueues returns a Kafka with two of balsa's extensions: the locks of a detached member outlive
// its connection, and groups can have configs that Kafka does not know.
func NewQueues(t *testing.T, opts ...kfake.Opt) *Kafka {
	t.Helper()
	k := NewKafka(t, append(opts, kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return lingeringListener{l}, err
	}))...)
	groups := groupConfigs{values: map[string]map[string]string{}}
	k.Cluster.ControlKey(int16(kmsg.IncrementalAlterConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		groups.alter(req.(*kmsg.IncrementalAlterConfigsRequest))
		return nil, nil, false
	})
	k.Cluster.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		resp := groups.describe(req.(*kmsg.DescribeConfigsRequest))
		return resp, nil, resp != nil
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Cluster.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	k.Cluster.ControlKey(int16(kmsg.ShareGroupHeartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if r := req.(*kmsg.ShareGroupHeartbeatRequest); r.MemberEpoch == 0 {
			k.Cluster.SleepControl(func() { place(t, admin, r.GroupID, r.SubscribedTopicNames[0]) })
		}
		return nil, nil, false
	})
	return k
}

// place sets the start offsets of a group that joins, as Kafka's coordinator does. kfake would set
// them only at the first fetch.
func place(t *testing.T, admin *kadm.Client, group, topic string) {
	described, err := admin.DescribeShareGroupOffsets(t.Context(), group)
	if err != nil {
		t.Error(err)
		return
	}
	starts, err := admin.ListStartOffsets(t.Context(), topic)
	if err != nil {
		t.Error(err)
		return
	}
	missing := kadm.Offsets{}
	starts.Each(func(start kadm.ListedOffset) {
		if _, ok := described[group].Offsets[topic][start.Partition]; !ok {
			missing.AddOffset(topic, start.Partition, start.Offset, -1)
		}
	})
	if _, err := admin.AlterShareGroupOffsets(t.Context(), group, missing); err != nil {
		t.Error(err)
	}
}

// lingeringListener hides the end of connections from the broker.
type lingeringListener struct{ net.Listener }

func (l lingeringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &lingeringConn{Conn: conn, closed: make(chan struct{})}, err
}

type lingeringConn struct {
	net.Conn
	once   sync.Once
	closed chan struct{} // by the broker
}

func (c *lingeringConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && !errors.Is(err, net.ErrClosed) {
		<-c.closed
	}
	return n, err
}

func (c *lingeringConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// groupConfigs stores all configs of groups, because kfake does not know some of them. kfake calls
// it from one goroutine.
type groupConfigs struct{ values map[string]map[string]string }

func (g *groupConfigs) alter(req *kmsg.IncrementalAlterConfigsRequest) {
	if req.ValidateOnly {
		kept := maps.Clone(g.values)
		for group, values := range kept {
			kept[group] = maps.Clone(values)
		}
		defer func() { g.values = kept }()
	}
	for i := range req.Resources {
		resource := &req.Resources[i]
		if resource.ResourceType != kmsg.ConfigResourceTypeGroupConfig {
			continue
		}
		if g.values[resource.ResourceName] == nil {
			g.values[resource.ResourceName] = map[string]string{}
		}
		for _, config := range resource.Configs {
			delete(g.values[resource.ResourceName], config.Name)
			if config.Op == kmsg.IncrementalAlterConfigOpSet {
				g.values[resource.ResourceName][config.Name] = *config.Value
			}
		}
		if locks := g.values[resource.ResourceName][queue.ConfigMaxInFlight]; locks != "" { // which kfake has for all groups alike
			broker := kmsg.NewIncrementalAlterConfigsRequestResource()
			broker.ResourceType = kmsg.ConfigResourceTypeBroker
			config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			config.Name, config.Value = "group."+queue.ConfigMaxInFlight, &locks
			broker.Configs = append(broker.Configs, config)
			req.Resources = append(req.Resources, broker)
			resource = &req.Resources[i]
		}
		resource.Configs = slices.DeleteFunc(resource.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
			return c.Name == queue.ConfigOrdering || strings.HasPrefix(c.Name, "errors.") || strings.HasPrefix(c.Name, queue.ConfigFilter)
		})
	}
}

func (g *groupConfigs) describe(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for _, asked := range req.Resources {
		if asked.ResourceType != kmsg.ConfigResourceTypeGroupConfig {
			return nil
		}
		resource := kmsg.NewDescribeConfigsResponseResource()
		resource.ResourceType, resource.ResourceName = asked.ResourceType, asked.ResourceName
		for name, value := range g.values[asked.ResourceName] {
			config := kmsg.NewDescribeConfigsResponseResourceConfig()
			config.Name, config.Value = name, &value
			resource.Configs = append(resource.Configs, config)
		}
		resp.Resources = append(resp.Resources, resource)
	}
	return resp
}
