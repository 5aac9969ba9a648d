package ownership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// fixture is a Registry with a real Decider behind it, and with groups that hold what they are told.
type fixture struct {
	*Registry
	t       *testing.T
	image   *metadata.Image
	decider *metadata.Decider
	held    map[hold]bool // the value says that it is a share group
	now     time.Time
	writes  int // requests to the controller
}

func newFixture(t *testing.T, queues ...string) *fixture {
	t.Helper()
	c := config.Default()
	f := &fixture{t: t, image: metadata.NewImage(), held: map[hold]bool{}, now: time.Unix(1_700_000_000, 0)}
	f.decider = metadata.NewDecider(&c, func(raft.NodeID) bool { return true }, rand.New(rand.NewPCG(1, 1)))
	f.apply(f.decider.Bootstrap(f.image)...)
	f.Registry = New(Config{
		Image:      func() *metadata.Image { return f.image },
		Authorizer: func() *acl.Authorizer { return &acl.Authorizer{SuperUsers: []acl.Principal{acl.User("admin")}} },
		Configs:    metadata.NewResolver(&c), Groups: f, Control: f.control,
		Now: func() time.Time { return f.now }, Logger: slog.New(slog.DiscardHandler),
	})
	for _, name := range queues {
		f.createTopic(name, map[string]string{"cleanup.policy": "ack"})
	}
	return f
}

func (f *fixture) Holds(group, topic string) (bool, *kerr.Error) {
	_, held := f.held[hold{group, topic}]
	return held, nil
}

func (f *fixture) EachHold(visit func(group, topic string, shared bool)) {
	for h, shared := range f.held {
		visit(h.group, h.topic, shared)
	}
}

func (f *fixture) apply(records ...metadata.Record) {
	f.image = f.image.Apply(f.image.Version+1, records)
	restored, err := metadata.RestoreImage(f.image.Snapshot()) // as after a restart
	f.must(err)
	f.image = restored
}

func (f *fixture) control(_ context.Context, _ acl.Principal, req kmsg.Request) (kmsg.Response, error) {
	f.writes++
	d, err := f.decider.Decide(f.image, acl.Anonymous, req)
	if len(d.Records) > 0 {
		f.apply(d.Records...)
	}
	return d.Response, err
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) want(what string, got, want any) {
	f.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func (f *fixture) createTopic(name string, configs map[string]string) {
	f.apply(metadata.TopicCreated{Topic: metadata.Topic{
		ID: metadata.TopicID{0: 1, 1: byte(f.image.TopicCount())}, Name: name, Configs: configs,
		Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1}}},
	}})
}

func bindings(user, topic string, ops []kmsg.ACLOperation) (all []acl.Binding) {
	for _, op := range ops {
		all = append(all, acl.Binding{
			Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: topic,
			Principal: "User:" + user, Host: acl.Wildcard, Operation: op, Allow: true,
		})
	}
	return all
}

func (f *fixture) allow(user, topic string, ops ...kmsg.ACLOperation) {
	f.apply(metadata.ACLsCreated{Bindings: bindings(user, topic, ops)})
}

func (f *fixture) revoke(user, topic string, ops ...kmsg.ACLOperation) {
	f.apply(metadata.ACLsDeleted{Bindings: bindings(user, topic, ops)})
}

// deleteUser creates a user with a password, and deletes it.
func (f *fixture) deleteUser(user string) {
	f.apply(metadata.SCRAMChanged{User: user, Mechanism: metadata.SCRAMSHA256, Credential: &metadata.SCRAMCredential{}})
	_, err := f.control(f.t.Context(), acl.Anonymous, &kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: metadata.SCRAMSHA256}},
	})
	f.must(err)
}

func (f *fixture) user(name string) owner.Owner { return f.Caller(acl.User(name), "/10.0.0.1") }

// outcome shows an error as "ok", or as the right that is lacking.
func outcome(err error) string {
	if refused, ok := errors.AsType[*Refusal](err); ok {
		return fmt.Sprint("needs ", refused.Operation, " ", refused.Topic)
	}
	if err != nil {
		return err.Error()
	}
	return "ok"
}

// use sends a request that makes a group hold a topic.
func (f *fixture) use(user string, use Use, group, topic string) string {
	err := f.Hold(f.t.Context(), f.user(user), use, group, []string{topic})
	if err == nil {
		f.held[hold{group, topic}] = use != Commit
	}
	f.storeWorkers()
	return outcome(err)
}

func (f *fixture) work(user, group, topic string) {
	f.Work(f.user(user), group, topic)
	f.storeWorkers()
}

func (f *fixture) storeWorkers() {
	for len(f.workers) > 0 {
		f.must(f.storeWorker(f.t.Context(), <-f.workers))
	}
}

// alter changes the configs of a group as a broker does it for a client.
func (f *fixture) alter(user string, c GroupChange) string {
	edit, refused := f.Rule().AlterGroup(f.user(user), &c)
	if refused != nil {
		return outcome(refused)
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: c.Group}
	for name, value := range c.Set {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	for _, name := range c.Removed {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	edit.Attach(&resource.UnknownTags)
	resp, err := f.control(f.t.Context(), acl.Anonymous, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
	f.must(err)
	if message := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorMessage; message != nil {
		return *message
	}
	return "ok"
}

func (f *fixture) set(user, group, name, value string) string {
	return f.alter(user, GroupChange{Group: group, Set: map[string]string{name: value}})
}

func (f *fixture) route(user, group, target string) string {
	return f.set(user, group, metadata.ConfigDeadLetterTopic, target)
}

// verdict shows the verdict about a group and a topic; "ok" if it allows everything.
func (f *fixture) verdict(group, topic string) string {
	v := f.Rule().Verdict(group, topic)
	var parts []string
	for part, set := range map[string]bool{"dormant": v.Dormant, "expires": v.Expires && !v.Dormant, v.Blocked: v.Blocked != "", "to " + v.Queue: v.Redirected} {
		if set {
			parts = append(parts, part)
		}
	}
	if slices.Sort(parts); len(parts) == 0 {
		return "ok"
	}
	return strings.Join(parts, ", ")
}

func (f *fixture) problems() (all []string) {
	for _, p := range f.Problems() {
		all = append(all, p.Kind+" "+p.Group+"/"+p.Topic)
	}
	return all
}
