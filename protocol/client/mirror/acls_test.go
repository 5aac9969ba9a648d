package mirror

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/server/config"
)

func authorizing(c *config.Config) { c.Authorize, c.SuperUsers = true, []string{"User:ANONYMOUS"} }

func withACLs(c *Config) { c.ACLs = true }

func (w *world) allow(at *kgo.Client, user string, op kmsg.ACLOperation) {
	w.Helper()
	w.ok((&operator.Cluster{Client: at}).AddACLs(w.ctx, []acl.Binding{{
		Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypePrefixed, Name: "t",
		Principal: "User:" + user, Host: acl.Wildcard, Operation: op, Allow: true,
	}}, false))
}

func (w *world) rights() (all []string) {
	bindings, err := (&operator.Cluster{Client: w.target}).ACLs(w.ctx)
	w.must(err)
	for _, b := range bindings {
		all = append(all, b.Principal+":"+b.Operation.String())
	}
	return all
}

func TestACLsAreAddedOnRequestUntilThePromotion(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.source = w.startNode(sourceAddress, authorizing)
		w.create(w.source, "t", 1)
		w.create(w.source, "u", 1)
		w.allow(w.source, "ann", kmsg.ACLOperationAll)
		w.allow(w.source, "bob", kmsg.ACLOperationWrite)
		w.allow(w.target, "own", kmsg.ACLOperationRead)
		w.copyOnce()
		w.want("without the request", w.rights(), "[User:own:READ]")
		w.copyOnce(withACLs)
		const all = "[User:ann:ALL User:bob:WRITE User:own:READ]"
		w.want("with it", w.rights(), all)
		w.wantText(w.told(), "copied 2 ACLs", "the target has 1 ACL that the source lacks")

		w.ok(w.mirror(only("t")).Promote(w.ctx, execute))
		w.allow(w.source, "late", kmsg.ACLOperationRead)
		w.copyOnce(withACLs)
		w.want("after a promotion", w.rights(), all)
	}, authorizing)
}

func TestACLsNeedATargetThatEnforcesThem(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.source = w.startNode(sourceAddress, authorizing)
		w.create(w.source, "t", 1)
		w.wantIncomplete("--authorize", withACLs)
	})
}

func TestMissingRightIsNamed(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed} {
		err := atSource(fmt.Errorf("list: %w", kafkaerr.FromCode(code.Code, new("Request Request(processor=2"))))
		if !isFinal(err) || !strings.Contains(err.Error(), code.Message+": its user needs Read") {
			t.Error(err)
		}
	}
}
