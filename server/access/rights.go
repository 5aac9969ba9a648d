package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/rules/registering"
	"balsa/server/metadata"
)

// Caller identifies the sender of a request.
type Caller struct {
	Principal acl.Principal // acl.Anonymous without authentication
	Host      string        // in Kafka's notation: /127.0.0.1
	Listener  string        // the name of the listener by which the request came
	ClientID  string
	// Token says that the caller authenticated with a delegation token. Such a caller may not
	// manage tokens.
	Token bool
	// Routed says that a front end sends messages that an exchange has routed. It has checked the
	// rights of the caller and of the bindings' owners, so the caller may write to any topic.
	Routed bool
}

// IsRegistry says whether the caller is the schema registry itself. A token can name any owner, so it does
// not count.
func (c *Caller) IsRegistry() bool { return c.Principal == registering.Principal && !c.Token }

// Fields is the layout of a caller in calls between brokers.
func (c *Caller) Fields(f *wire.Fields) {
	f.Str(&c.Principal.Type)
	f.Str(&c.Principal.Name)
	f.Str(&c.Host)
	f.Str(&c.Listener)
	f.Str(&c.ClientID)
	f.Bits(&c.Token, &c.Routed)
}

// Rights decides which operations a caller may run in one request. Nil Rights allow everything. Not
// safe for concurrent use.
type Rights struct {
	caller  Caller
	host    string          // without Kafka's slash
	by      *acl.Authorizer // nil: authorisation is off, and everything is allowed
	known   *decisions      // of earlier requests; may be nil
	image   *metadata.Image // the topics; may be nil
	refused []Refusal
}

// Refusal is an operation that a request needed and its caller may not run.
type Refusal struct {
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

// String describes the refusal, as in "READ on topic orders".
func (r Refusal) String() string {
	if r.Type == kmsg.ACLResourceTypeCluster {
		return r.Operation.String() + " on the cluster"
	}
	return fmt.Sprintf("%s on %s %s", r.Operation, strings.ToLower(strings.ReplaceAll(r.Type.String(), "_", " ")), short(r.Name))
}

// maxRefusals bounds how many refusals of one request are remembered. A request may name many
// thousand topics.
const maxRefusals = 10

// NewRights returns the rights of a caller. With a nil authorizer it may do everything.
func NewRights(c Caller, by *acl.Authorizer) *Rights {
	return &Rights{caller: c, host: strings.TrimPrefix(c.Host, "/"), by: by}
}

// May says whether the caller may run an operation on a resource.
func (r *Rights) May(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if r == nil || r.by == nil || r.caller.IsRegistry() {
		return true
	}
	writes := op == kmsg.ACLOperationWrite || op == kmsg.ACLOperationDescribe
	if r.caller.Routed && writes && kind == kmsg.ACLResourceTypeTopic {
		return true
	}
	decide := func() bool { return r.by.Decide(r.caller.Principal, r.host, op, kind, name).Allowed }
	if r.known == nil {
		return decide()
	}
	return r.known.get(subject{op, kind, name}, decide)
}

// MayCluster says whether the caller may run an operation on the cluster as a whole.
func (r *Rights) MayCluster(op kmsg.ACLOperation) bool {
	return r.May(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// UserID returns the only name that the caller may give as the sender of a message, or "" if it may give
// any. Whoever may alter the cluster can set any user's password, so it may also copy their messages. The
// front end has checked the messages of a Routed caller.
func (r *Rights) UserID() string {
	if r == nil || r.caller.Routed || r.MayCluster(kmsg.ACLOperationAlter) {
		return ""
	}
	return r.caller.Principal.Name
}

// MayAny says whether the caller may run an operation on at least one resource of a type.
func (r *Rights) MayAny(op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	return r == nil || r.by == nil || r.by.DecideAny(r.caller.Principal, r.host, op, kind)
}

// Need is May for an operation that the request cannot do without. If the caller may not run it,
// Need notes the refusal for the audit log.
func (r *Rights) Need(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if r.May(op, kind, name) {
		return true
	}
	r.refuse(op, kind, name)
	return false
}

// NeedCluster is Need for the cluster as a whole.
func (r *Rights) NeedCluster(op kmsg.ACLOperation) bool {
	return r.Need(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

func (r *Rights) refuse(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
	again := Refusal{op, kind, name}
	if len(r.refused) < maxRefusals && !slices.Contains(r.refused, again) {
		r.refused = append(r.refused, again)
	}
}

// Refused returns the operations that Need has refused, at most maxRefusals of them.
func (r *Rights) Refused() []Refusal {
	if r == nil {
		return nil
	}
	return r.refused
}

// Operations returns the authorized operations on a topic, a group or the cluster as Kafka's bit
// field: bit n stands for the operation with code n.
func (r *Rights) Operations(kind kmsg.ACLResourceType, name string) int32 {
	var bits int32
	for _, op := range acl.Operations(kind) {
		if r.May(op, kind, name) {
			bits |= 1 << op
		}
	}
	return bits
}

// topicName returns the name of the topic with an id that clients use, or "" if there is none.
func (r *Rights) topicName(id [16]byte) string {
	if r.image == nil {
		return ""
	}
	if t := r.image.TopicByClientID(id); t != nil {
		return t.Name
	}
	return ""
}

// topicExists says whether there is a topic of this name.
func (r *Rights) topicExists(name string) bool {
	return r.image != nil && r.image.Topic(name) != nil
}

// partitionExists says whether a topic has a partition with this number.
func (r *Rights) partitionExists(topic string, partition int32) bool {
	return r.topicExists(topic) && partition >= 0 && int(partition) < len(r.image.Topic(topic).Partitions)
}
