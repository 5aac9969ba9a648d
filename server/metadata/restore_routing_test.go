package metadata

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/config"
)

func TestRestoreOfADeclaration(t *testing.T) {
	settings, img := config.Default(), NewImage()
	d := NewDecider(&settings, func(raft.NodeID) bool { return true }, rand.New(rand.NewPCG(1, 2)))
	create := func(id byte, name, order string) Record {
		configs := map[string]string{"cleanup.policy": "ack", "retention.ms": "-1", ConfigRestore: order}
		return TopicCreated{Topic{ID: TopicID{id}, Name: name, Configs: configs}}
	}
	order := RestoreOrder{}.String()
	img = img.Apply(1, []Record{create(1, "restored", order), create(2, "plain", ""), create(3, "log", order)})
	send := func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		decision, err := d.Decide(img, acl.Anonymous, req)
		img = img.Apply(img.Version+1, decision.Records)
		return decision.Response, err
	}
	queue := func(name, argument string, value any) routing.Entry {
		return &routing.Queue{Name: routing.Name{VHost: "/", Name: name}, Arguments: amqp.Table{}.With(argument, value)}
	}
	for _, c := range []struct {
		entry routing.Entry
		want  string
	}{
		{queue("missing", routing.ArgMessageTTL, int32(5)), "no queue"},
		{queue("plain", routing.ArgMessageTTL, int32(5)), "was not restored"},
		{queue("log", routing.ArgQueueType, "stream"), "does not fit"},
		{queue("restored", routing.ArgMessageTTL, "soon"), "invalid arg"},
		{queue("restored", routing.ArgMessageTTL, int32(5)), ""},
		{queue("restored", routing.ArgMessageTTL, int32(5)), ""},
		{queue("restored", routing.ArgMessageTTL, int32(6)), "inequivalent"},
		{&routing.Exchange{Name: routing.Name{VHost: "/", Name: "e"}, Type: routing.Fanout}, "only a queue"},
	} {
		results, err := routing.Do(t.Context(), send, routing.Operation{Verb: routing.Restore, Entry: c.entry})
		if err != nil || (results[0] == nil) != (c.want == "") ||
			c.want != "" && !strings.Contains(results[0].Text, c.want) {
			t.Errorf("%+v: got %v and %v, want %q", c.entry, results, err, c.want)
		}
	}
	if got := img.Topic("restored").Configs["retention.ms"]; got != "-1" || img.TopicCount() != 3 {
		t.Errorf("the declaration has set retention.ms to %s, and there are %d topics", got, img.TopicCount())
	}
}

func TestOwnersOfLinksLapse(t *testing.T) {
	ada, gone := routing.Owner{User: acl.User("ada")}, routing.Owner{User: acl.User("ada"), Deleted: true}
	bob, now := routing.Owner{User: acl.User("bob")}, NewImage()
	now.ACLs = now.ACLs.With(acl.Binding{
		Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: acl.Wildcard,
		Principal: "User:ada", Host: acl.Wildcard, Operation: kmsg.ACLOperationAll, Allow: true,
	})
	for owners, want := range map[[2]routing.Owner]bool{
		{}: false, {ada}: false, {bob}: true, {gone}: true, {bob, ada}: false, {bob, gone}: true,
	} {
		name := routing.Name{VHost: "/", Name: "e"}
		link := routing.Link{From: name, To: name, Owner: owners[0], Previous: owners[1]}
		if got := NewImage().LinkOwner(now, link).Lapsed; got != want {
			t.Errorf("%+v: got %v", owners, got)
		}
		if link.To.Name = ""; NewImage().LinkOwner(now, link).Lapsed != (link.Owner != routing.Owner{}) {
			t.Errorf("%+v: a route to any queue changes its owner", owners)
		}
	}
}

// rightsOn are all rights on one name.
type rightsOn string

func (r rightsOn) May(_ kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
	return name == string(r)
}

func (r rightsOn) Need(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return r.May(op, kind, name)
}

func (rightsOn) MayCluster(kmsg.ACLOperation) bool { return false }

func TestARestoreNeedsTheRightsForTheRouteThatItStores(t *testing.T) {
	s := routing.State{Kind: func(string) routing.TopicKind { return routing.QueueTopic }}
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}, Applied: routing.Applied{
		OperatorPolicy: "x", Fixed: amqp.Table{}.With(routing.ArgDeadLetterExchange, "other"),
	}}
	op := routing.Operation{Verb: routing.Restore, Entry: q}
	if _, err := s.Authorize(op, rightsOn("q"), routing.Owner{User: acl.User("bob")}); err == nil {
		t.Error("the user may not write to the exchange, but may restore the route")
	}
}
