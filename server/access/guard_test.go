package access

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

func TestRights(t *testing.T) {
	set := new(acl.Set).With(acl.Binding{
		Type: kmsg.ACLResourceTypeCluster, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: acl.ClusterName,
		Principal: "User:alice", Host: "10.0.0.1", Operation: kmsg.ACLOperationAlter, Allow: true,
	})
	alice := Caller{Principal: acl.User("alice"), Host: "/10.0.0.1"}
	if !NewRights(alice, &acl.Authorizer{Bindings: set}).MayCluster(kmsg.ACLOperationAlter) {
		t.Error("Kafka's slash before the host must not matter")
	}
	alice.Host = "/10.0.0.2"
	if NewRights(alice, &acl.Authorizer{Bindings: set}).MayCluster(kmsg.ACLOperationAlter) {
		t.Error("allowed from another host")
	}
	if !NewRights(alice, nil).MayCluster(kmsg.ACLOperationAlter) {
		t.Error("refused without authorisation")
	}
}
