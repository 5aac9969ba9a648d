package server

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/test/harness/amqpclient"
)

func TestOwnerStaysUntilItsThingsAreAdopted(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	d.setPassword("ann", "secret")
	o.User, o.Password = "ann", "secret"
	amqpclient.Connect(t, o).Do(
		&amqp.ExchangeDeclare{Exchange: "ann-sales", Type: "fanout", Durable: true},
		&amqp.QueueDeclare{Queue: "ann-jobs", Durable: true}, amqpclient.Bind("ann-sales", "ann-jobs", ""),
	)
	ctx, client := t.Context(), d.server.Client(access.Caller{Principal: acl.User("root"), Host: "/127.0.0.1"})
	root := &operator.Cluster{Client: client, Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) }}
	ofAnn := func() []acl.Binding {
		all, err := root.ACLs(ctx)
		d.check(err)
		return slices.DeleteFunc(all, func(b acl.Binding) bool { return b.Principal != "User:ann" })
	}
	rights := ofAnn()
	denial := rights[0]
	denial.Name, denial.Allow = "secret", false
	_, err := root.AddACLs(ctx, []acl.Binding{denial}, false)
	d.check(err)

	_, removal := root.RemoveACLs(ctx, rights, false)
	needed := rights[0]
	needed.Allow = false
	_, denying := root.AddACLs(ctx, []acl.Binding{needed}, false)
	// Kafka's tools send no tag, and their filters need not name a resource.
	resp, err := (&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}}).RequestWith(ctx, client)
	d.check(err)
	byKafka := kafkaerr.FromCode(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	for _, err := range []error{root.DeleteUser(ctx, "ann"), removal, denying, byKafka} {
		if !errors.Is(err, kerr.PolicyViolation) || !strings.Contains(err.Error(), "`balsa user adopt ann`") {
			t.Fatalf("want a refusal, got %v", err)
		}
	}
	if n := len(d.server.Image().SCRAM["ann"]); n != 2 {
		t.Errorf("the refused deletion has left %d mechanisms", n)
	}

	things, err := root.Owned(ctx, owned.Query{User: "ann"})
	d.check(err)
	for _, thing := range things {
		d.check(root.Adopt(ctx, queue.New(client), thing))
	}
	d.check(root.DeleteUser(ctx, "ann"))
	if left := ofAnn(); len(left) != 1 || left[0] != denial {
		t.Errorf("a later user of the name has the ACLs %v", left)
	}
}

// Ann may use a queue only because it has no ACL. An ACL for another user would close it to her.
func TestFirstACLSparesTheOwner(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL", func(c *config.Config) { c.AllowIfNoACL = true })
	d.setPassword("ann", "secret")
	o.User, o.Password = "ann", "secret"
	amqpclient.Connect(t, o).Do(
		&amqp.ExchangeDeclare{Exchange: "sales", Type: "fanout", Durable: true},
		&amqp.QueueDeclare{Queue: "jobs", Durable: true}, amqpclient.Bind("sales", "jobs", ""),
	)
	client := d.server.Client(access.Caller{Principal: acl.User("root"), Host: "/127.0.0.1"})
	allowBob := func(topic string) error { // as Kafka's tools do, without a tag
		resp, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			ResourceName: topic, Principal: "User:bob", Host: acl.Wildcard,
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}).RequestWith(t.Context(), client)
		d.check(err)
		return kafkaerr.FromCode(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	}
	d.check(allowBob("other"))
	if err := allowBob("jobs"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("want a refusal, got %v", err)
	}
}
