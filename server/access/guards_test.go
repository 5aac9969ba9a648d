package access

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

var kinds = map[string]kmsg.ACLResourceType{
	"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup, "cluster": kmsg.ACLResourceTypeCluster,
	"txn": kmsg.ACLResourceTypeTransactionalId, "token": kmsg.ACLResourceTypeDelegationToken, "user": kmsg.ACLResourceTypeUser,
}

// alice returns the rights of User:alice. Each rule allows her one operation on a resource, such as
// "READ topic t". The topics t and secret exist.
func alice(t *testing.T, rules ...string) *Rights {
	set := new(acl.Set)
	for _, rule := range rules {
		var op, kind, name string
		if n, _ := fmt.Sscan(rule, &op, &kind, &name); n < 2 {
			t.Fatalf("rule %q", rule)
		}
		if kind == "cluster" {
			name = acl.ClusterName
		}
		operation, err := kmsg.ParseACLOperation(op)
		if err != nil {
			t.Fatal(err)
		}
		set = set.With(acl.Binding{
			Type: kinds[kind], Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name,
			Principal: "User:alice", Host: acl.Wildcard, Operation: operation, Allow: true,
		})
	}
	img := metadata.NewImage()
	for i, name := range []string{"t", "secret"} {
		topic := &metadata.Topic{
			ID: metadata.TopicID{byte(i + 10)}, Name: name, Partitions: make([]metadata.Partition, 2),
		}
		img.SetTopic(topic)
	}
	return new(Cache).Rights(Caller{Principal: acl.User("alice"), Host: "/127.0.0.1"}, &acl.Authorizer{Bindings: set}, img)
}

// summary lists the error codes of a response, with the names of the elements that they belong to.
func summary(resp kmsg.Response) string {
	var found []string
	var walk func(v reflect.Value, at string)
	walk = func(v reflect.Value, at string) {
		if v.Kind() != reflect.Struct {
			return
		}
		for _, name := range []string{"Topic", "Group", "GroupID", "TransactionalID", "Key", "ResourceName", "User", "Partition"} {
			if f := v.FieldByName(name); f.IsValid() && f.Kind() != reflect.Struct {
				if f.Kind() == reflect.Pointer {
					if f.IsNil() {
						continue
					}
					f = f.Elem()
				}
				if text := fmt.Sprint(f); text != "" {
					at += text + "/"
				}
			}
		}
		if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
			found = append(found, fmt.Sprintf("%s%d", at, code.Int()))
		}
		for _, list := range v.Fields() {
			if list.Kind() == reflect.Slice {
				for j := range list.Len() {
					walk(list.Index(j), at)
				}
			}
		}
	}
	walk(reflect.ValueOf(resp).Elem(), "")
	slices.Sort(found)
	return strings.Join(found, " ")
}

// of returns a request with these fields. The type of a list's elements has one string field.
func of[R any, P interface {
	*R
	kmsg.Request
}](version int16, change func(*R)) kmsg.Request {
	var r R
	if d, ok := any(&r).(interface{ Default() }); ok {
		d.Default()
	}
	change(&r)
	P(&r).SetVersion(version)
	return P(&r)
}

func TestGuards(t *testing.T) {
	partitioned := func(name string) kmsg.ListOffsetsRequestTopic {
		return kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 1)}
	}
	tests := []struct {
		name  string
		guard Guard
		req   func() kmsg.Request
		rules string // separated by commas
		want  string
	}{
		{
			"a topic of two is refused", ListOffsets,
			func() kmsg.Request {
				return of(9, func(r *kmsg.ListOffsetsRequest) {
					r.Topics = []kmsg.ListOffsetsRequestTopic{partitioned("secret"), partitioned("t")}
				})
			},
			"READ topic t", "secret/0/29",
		},
		{
			"offsets in a transaction, by the topic's id", TxnOffsetCommit,
			func() kmsg.Request {
				return of(6, func(r *kmsg.TxnOffsetCommitRequest) {
					r.TransactionalID, r.Group = "x", "g"
					for _, id := range [][16]byte{{10}, {11}} {
						r.Topics = append(r.Topics, kmsg.TxnOffsetCommitRequestTopic{
							TopicID: id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: int32(id[0])}},
						})
					}
				})
			},
			"WRITE txn x,READ group g,READ topic t", "11/29",
		},
		{
			"transactional ids come first", TxnOffsetCommit,
			func() kmsg.Request {
				return of(3, func(r *kmsg.TxnOffsetCommitRequest) {
					r.TransactionalID, r.Group = "x", "g"
					r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
				})
			},
			"READ group g,READ topic t", "t/0/53",
		},
		{
			"a transaction needs all its partitions", AddPartitionsToTxn,
			func() kmsg.Request {
				return of(3, func(r *kmsg.AddPartitionsToTxnRequest) {
					r.TransactionalID = "x"
					r.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0, 9}}, {Topic: "secret", Partitions: []int32{0}}}
				})
			},
			"WRITE txn x,WRITE topic t", "secret/0/29 t/0/55 t/9/3",
		},
		{
			"idempotent writes by any topic", InitProducerID,
			func() kmsg.Request { return of(4, func(*kmsg.InitProducerIDRequest) {}) },
			"WRITE topic t", "",
		},
		{
			"idempotent writes by no topic", InitProducerID,
			func() kmsg.Request { return of(4, func(*kmsg.InitProducerIDRequest) {}) },
			"READ topic t", "31",
		},
		{
			"deleting by name, id and both", DeleteTopics,
			func() kmsg.Request {
				return of(6, func(r *kmsg.DeleteTopicsRequest) {
					r.Topics = []kmsg.DeleteTopicsRequestTopic{
						{Topic: kmsg.StringPtr("secret")},
						{Topic: kmsg.StringPtr("none")},
						{TopicID: [16]byte{10}},
						{TopicID: [16]byte{11}},
						{TopicID: [16]byte{99}},
					}
				})
			},
			"READ topic t,DESCRIBE topic none", "29 secret/29 t/29",
		},
		{
			"a repeated topic is invalid first", CreateTopics,
			func() kmsg.Request {
				return of(7, func(r *kmsg.CreateTopicsRequest) {
					r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "a"}, {Topic: "a"}, {Topic: "b"}, {Topic: "c"}}
				})
			},
			"CREATE topic c", "a/42 b/29",
		},
		{
			"a restore needs more than the right to create", CreateTopics,
			func() kmsg.Request {
				return of(7, func(r *kmsg.CreateTopicsRequest) {
					r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "c", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "balsa.restore"}}}}
				})
			},
			"CREATE topic c", "c/29",
		},
		{
			"configs by type", DescribeConfigs,
			func() kmsg.Request {
				return of(4, func(r *kmsg.DescribeConfigsRequest) {
					r.Resources = []kmsg.DescribeConfigsRequestResource{
						{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"},
						{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
						{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g"},
						{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "secret"},
					}
				})
			},
			"ALTER_CONFIGS topic t", "1/31 g/30 secret/29",
		},
		{
			"several groups", OffsetFetch,
			func() kmsg.Request {
				return of(8, func(r *kmsg.OffsetFetchRequest) {
					r.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g"}, {Group: "h"}}
				})
			},
			"READ group g", "h/30",
		},
		{
			"a topic that may not be described spoils a subscription", ConsumerGroupHeartbeat,
			func() kmsg.Request {
				return of(1, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
					r.Group, r.SubscribedTopicNames = "g", []string{"t", "secret"}
				})
			},
			"READ group g,DESCRIBE topic t", "29",
		},
		{
			"tokens for others", CreateDelegationToken,
			func() kmsg.Request {
				return of(3, func(r *kmsg.CreateDelegationTokenRequest) {
					r.OwnerPrincipalType, r.OwnerPrincipalName = kmsg.StringPtr("User"), kmsg.StringPtr("bob")
				})
			},
			"CREATE_TOKENS user User:eve", "65",
		},
		{"an access key for somebody else", CreateDelegationToken, keyForBob, "CREATE_TOKENS user User:bob", "65"},
		{"an access key by an administrator", CreateDelegationToken, keyForBob, "ALTER cluster", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			req := test.req()
			v := test.guard(alice(t, strings.Split(test.rules, ",")...), req)
			resp := v.Refused
			if resp == nil {
				resp = req.ResponseKind()
				if v.Complete != nil {
					v.Complete(resp)
				}
			}
			if got := summary(resp); got != test.want {
				t.Errorf("%s, want %s", got, test.want)
			}
		})
	}
}

func keyForBob() kmsg.Request {
	return of(3, func(r *kmsg.CreateDelegationTokenRequest) {
		r.OwnerPrincipalType, r.OwnerPrincipalName = kmsg.StringPtr("User"), kmsg.StringPtr("bob")
		r.UnknownTags.Set(tagged.AccessKey, nil)
	})
}

// An empty list in a request often means everything. So when a guard removes all elements of a
// list, the rest must not become a request for everything.
func TestNothingLeftIsNotEverything(t *testing.T) {
	nobody := alice(t, "READ group g")
	offsets := of(8, func(r *kmsg.OffsetFetchRequest) {
		r.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "secret"}}}}
	}).(*kmsg.OffsetFetchRequest)
	OffsetFetch(nobody, offsets)
	if topics := offsets.Groups[0].Topics; topics == nil || len(topics) != 0 {
		t.Errorf("offsets of %v", topics)
	}
	partitions := of(0, func(r *kmsg.DescribeTopicPartitionsRequest) {
		r.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "secret"}}
	})
	if v := DescribeTopicPartitions(nobody, partitions); v.Refused == nil || summary(v.Refused) != "secret/29" {
		t.Errorf("partitions: %+v", v)
	}
	metadata := of(0, func(r *kmsg.MetadataRequest) {
		r.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("secret")}}
	})
	v := Metadata(nobody, metadata)
	all := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{
		Topic:      kmsg.StringPtr("secret"),
		Partitions: make([]kmsg.MetadataResponseTopicPartition, 1),
	}}}
	if v.Complete(all); len(all.Topics) != 1 || all.Topics[0].ErrorCode != 29 || len(all.Topics[0].Partitions) != 0 {
		t.Errorf("metadata: %+v", all.Topics)
	}
}

func TestHidden(t *testing.T) {
	v := Metadata(alice(t, "DESCRIBE topic t"), of(9, func(r *kmsg.MetadataRequest) { r.IncludeTopicAuthorizedOperations = true }))
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		{Topic: kmsg.StringPtr("secret"), AuthorizedOperations: math.MinInt32}, {Topic: kmsg.StringPtr("t"), AuthorizedOperations: 4088},
	}}
	if v.Complete(resp); len(resp.Topics) != 1 || *resp.Topics[0].Topic != "t" ||
		resp.Topics[0].AuthorizedOperations != 1<<kmsg.ACLOperationDescribe {
		t.Errorf("%+v", resp.Topics)
	}
	groups := &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: "g"}, {Group: "h"}}}
	ListGroups(alice(t, "READ group h"), of(5, func(*kmsg.ListGroupsRequest) {})).Complete(groups)
	if len(groups.Groups) != 1 || groups.Groups[0].Group != "h" {
		t.Errorf("%+v", groups.Groups)
	}
	described := &kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{{
		Group: "g", Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{{
			TargetAssignment: kmsg.Assignment{TopicPartitions: []kmsg.AssignmentTopicPartition{{Topic: "secret"}}},
		}},
	}}}
	ConsumerGroupDescribe(alice(t, "READ group g"), of(1, func(*kmsg.ConsumerGroupDescribeRequest) {})).Complete(described)
	if g := described.Groups[0]; g.ErrorCode != 29 || len(g.Members) != 0 {
		t.Errorf("%+v", g)
	}
}

func TestRefusalsAreNoted(t *testing.T) {
	r := alice(t, "READ topic t")
	topics := make([]string, 100)
	for i := range topics {
		topics[i] = fmt.Sprint("x", i)
	}
	r.needTopics(kmsg.ACLOperationDescribe, append([]string{"t"}, topics...))
	r.MayCluster(kmsg.ACLOperationAlter)
	if got := r.Refused(); len(got) != maxRefusals || got[0] != (Refusal{kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "x0"}) {
		t.Errorf("%+v", got)
	}
}

// The cache forgets when the rules change, and does not grow without limit.
func TestCache(t *testing.T) {
	var cache Cache
	bob := Caller{Principal: acl.User("bob")}
	img := metadata.NewImage()
	closed, open := &acl.Authorizer{Bindings: new(acl.Set)}, &acl.Authorizer{Bindings: new(acl.Set), AllowIfNone: true}
	for range 2 {
		if cache.Rights(bob, closed, img).May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t") {
			t.Error("allowed")
		}
		if !cache.Rights(bob, open, img).May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t") {
			t.Error("refused")
		}
	}
	for i := range maxDecisions + 10 {
		cache.Rights(bob, open, img).May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, fmt.Sprint(i))
	}
	if got := len(cache.Rights(bob, open, img).known.allowed); got > maxDecisions {
		t.Errorf("%d decisions are remembered", got)
	}
	for i := range maxCallers + 10 {
		cache.Rights(Caller{Principal: acl.User(fmt.Sprint(i))}, open, img)
	}
	if got := len(cache.current.Load().known); got > maxCallers {
		t.Errorf("%d callers are remembered", got)
	}
}

// Fetch asks for each partition, although most are of the same topics.
func BenchmarkThousandTopics(b *testing.B) {
	set := new(acl.Set)
	names := make([]string, 1000)
	for i := range names {
		names[i] = fmt.Sprintf("some-longer-name-%d", i)
		set = set.With(acl.Binding{
			Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: names[i],
			Principal: "User:alice", Host: acl.Wildcard, Operation: kmsg.ACLOperationRead, Allow: true,
		})
	}
	var cache Cache
	by, img := &acl.Authorizer{Bindings: set}, metadata.NewImage()
	b.ReportAllocs()
	for b.Loop() {
		r := cache.Rights(Caller{Principal: acl.User("alice"), Host: "/127.0.0.1"}, by, img)
		if !r.needTopics(kmsg.ACLOperationRead, names) {
			b.Fatal("refused")
		}
	}
}

func TestReadersOfAHiddenTopicAreNotTold(t *testing.T) {
	req := kmsg.NewPtrListGroupsRequest()
	req.UnknownTags.Set(tagged.Readers, []byte("secret t"))
	ListGroups(alice(t, "DESCRIBE cluster", "DESCRIBE topic t"), req)
	if asked := string(protocol.BytesTag(&req.UnknownTags, tagged.Readers)); asked != "t" {
		t.Errorf("the coordinator is asked for the readers of %q", asked)
	}
}
