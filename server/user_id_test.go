package server

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/access"
	"balsa/test/harness/amqpclient"
)

func TestUserIDNamesTheSenderAtEveryPort(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	d.setPassword("ann", "secret")
	o.User, o.Password = "ann", "secret"
	worker := amqpclient.Connect(t, o)
	worker.Do(&amqp.QueueDeclare{Queue: "ann-jobs", Durable: true})
	for _, c := range []struct{ sender, named, want string }{
		{"ann", "ann", "ann"}, {"ann", "root", ""}, {"root", "ann", "ann"},
	} {
		queues := queue.New(d.server.Client(access.Caller{Principal: acl.User(c.sender), Host: "/127.0.0.1"}))
		d.check(queues.Send(t.Context(), "ann-jobs", &kgo.Record{
			Headers: []kgo.RecordHeader{{Key: queueing.UserIDHeader, Value: []byte(c.named)}},
		}).FirstErr())
		got := worker.Do(&amqp.BasicGet{Queue: "ann-jobs", NoAck: true}).Properties
		unverified, _ := amqp.Lookup[string](got.Headers(), queueing.UnverifiedUserIDHeader)
		if user := got.Get(amqp.UserID); user != c.want || user+unverified != c.named {
			t.Errorf("%+v: user-id is %q, and the unverified one %q", c, user, unverified)
		}
	}
}
