//go:build hurt

package hurt

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/client/schemas"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/registering"
)

// adder adds some things in one request. n counts the calls.
type adder func(n int) error

// limitCase reaches one limit.
type limitCase struct {
	adder         func(u *user) adder
	refusal       string // a part of the error, if the answer has no place for the limit's name
	administrator bool
}

// each makes a case of requests that need no preparation.
func each(add func(u *user, n int) error) func(*user) adder {
	return func(u *user) adder { return func(n int) error { return add(u, n) } }
}

var long = strings.Repeat("x", 4000)

var limitCases = map[bounds.Kind]limitCase{
	bounds.Replicas: {adder: each(func(u *user, n int) error {
		_, err := u.create(u.own("wide", n), 10)
		return err
	})},
	bounds.TopicConfigs: {adder: each(func(u *user, n int) error {
		_, err := u.create(u.own("configs", n), 1, "cleanup.policy=delete"+strings.Repeat(",delete", 3000))
		return err
	})},
	bounds.GroupConfigs: {adder: each(func(u *user, n int) error {
		return u.configure(u.own(long, n), "share.ordering=key", "share.fair=true")
	})},
	bounds.Schemas: {adder: each(func(u *user, n int) error {
		text := fmt.Sprintf(`{"type": "string", "doc": "%s%s"}`, u.own(n), strings.Repeat(long, 50))
		api := schemas.Builtin(u).API(time.Minute)
		return api.Register(context.Background(), u.own("schemas", n), registering.Schema{Schema: text})
	})},
	bounds.Overrides: {adder: each(func(u *user, n int) error {
		return u.configure(u.own("exceptions", n), numbered(20, "share.key.rate.for.%01000d=5/1s")...)
	})},
	bounds.Filters: {adder: each(func(u *user, n int) error {
		return u.configure(u.own("filter", n), `share.filter.common={"h":["`+long+`"]}`)
	})},
	bounds.Schedules: {adder: each(func(u *user, n int) error {
		_, err := u.create(u.own("cron", n), 1, "cleanup.policy=ack")
		return errors.Join(err, u.configure(u.own("cron", n), numbered(10, `share.schedule.%d={"cron":"@yearly"}`)...))
	})},
	bounds.Owners: {adder: each(func(u *user, n int) error {
		return u.subscribe(u.own("holds"), numbered(50, u.own(n)+"-%0200d")...)
	})},
	bounds.Tokens: {refusal: kerr.PolicyViolation.Message, adder: each(func(u *user, _ int) error {
		req := &kmsg.CreateDelegationTokenRequest{Version: 2, MaxLifetimeMillis: -1}
		for _, name := range numbered(5, "%02000d") {
			req.Renewers = append(req.Renewers,
				kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: "User", PrincipalName: name})
		}
		return kerr.ErrorForCode(u.ask(req).(*kmsg.CreateDelegationTokenResponse).ErrorCode)
	})},
	bounds.ACLs:   {administrator: true, adder: each(addACLs)},
	bounds.Users:  {administrator: true, adder: each(addUsers)},
	bounds.Quotas: {administrator: true, adder: each(addQuota)},
	bounds.ClientMetrics: {administrator: true, adder: each(func(u *user, n int) error {
		return u.alter(alteration(kmsg.ConfigResourceTypeClientMetrics, fmt.Sprint(n), "metrics="+long))
	})},
	bounds.RequestWork: {adder: each(func(u *user, n int) error {
		req := alteration(kmsg.ConfigResourceTypeGroupConfig, u.own("work"),
			numbered(50*n, "share.key.rate.for.%01000d=5/1s")...)
		req.ValidateOnly = true
		return u.alter(req)
	})},
	bounds.Offsets: {refusal: kerr.PolicyViolation.Message, adder: addOffsets},
	bounds.Members: {adder: each(func(u *user, n int) error {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID = 1, u.inFirstShard("members"), fmt.Sprint(n)
		req.SubscribedTopicNames, req.RebalanceTimeoutMillis = numbered(100, u.own()+"%0200d"), 10_000
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		r := u.ask(req).(*kmsg.ConsumerGroupHeartbeatResponse)
		return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	})},
	bounds.Patterns: {adder: each(func(u *user, n int) error {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID = 1, u.own("patterns"), fmt.Sprint(n)
		req.SubscribedTopicRegex, req.RebalanceTimeoutMillis = new(u.own("pattern", n)), 10_000
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		r := u.ask(req).(*kmsg.ConsumerGroupHeartbeatResponse)
		return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	})},
	bounds.TransactionalIDs: {refusal: kerr.PolicyViolation.Message, adder: each(func(u *user, n int) error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.Version, req.TransactionTimeoutMillis, req.TransactionalID = 4, 60_000, new(u.inFirstShard(long, n))
		return kerr.ErrorForCode(u.ask(req).(*kmsg.InitProducerIDResponse).ErrorCode)
	})},
	bounds.ProducerIDs: {adder: addProducers},
	bounds.DeduplicationIDs: {adder: func(u *user) adder {
		_, err := u.create(u.own("once"), 1, "cleanup.policy=ack", "queue.deduplication=content")
		u.must(err)
		return func(n int) error {
			return u.produce(u.own("once"), u.batch(nil, numbered(5000, strconv.Itoa(n)+"-%d")...))
		}
	}},
	bounds.ShareGroups:  {refusal: kerr.PolicyViolation.Message, adder: addShareGroups},
	bounds.Indexes:      {adder: addKeys},
	bounds.WorkerErrors: {adder: addWorkerErrors},
	bounds.Connections: {refusal: "receive", adder: each(func(u *user, _ int) error {
		_, err := u.login(u.t, u.name).try(&kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{}})
		return err
	})},
	bounds.FetchSessions:     {refusal: noSession, adder: openFetchSessions(1)},
	bounds.FetchPartitions:   {refusal: noSession, adder: openFetchSessions(1000)},
	bounds.ShareSessions:     {adder: each(func(u *user, n int) error { return u.openSession(n, 1) })},
	bounds.SessionPartitions: {adder: each(func(u *user, n int) error { return u.openSession(n, 1000) })},
	bounds.WaitingCalls:      {adder: addWaitingCalls},
	bounds.Routing:           {adder: addBindings},
	bounds.AMQPChannels:      {adder: addChannels},
	bounds.AMQPMessages:      {adder: getLargerMessages},
}

func addACLs(u *user, n int) error {
	req := &kmsg.CreateACLsRequest{Version: 2}
	for _, name := range numbered(50, strconv.Itoa(n)+"-%d"+long) {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeGroup, ResourceName: name,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal:           "User:c", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	r := u.ask(req).(*kmsg.CreateACLsResponse).Results[len(req.Creations)-1]
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

func addUsers(u *user, n int) error {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for _, name := range numbered(200, strconv.Itoa(n)+"-%d") {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: name, Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte(password),
		})
	}
	r := u.ask(req).(*kmsg.AlterUserSCRAMCredentialsResponse).Results[len(req.Upsertions)-1]
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

func addQuota(u *user, n int) error {
	req := &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new(fmt.Sprint(n, long, long))}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}
	r := u.ask(req).(*kmsg.AlterClientQuotasResponse).Entries[0]
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

func addOffsets(u *user) adder {
	_, err := u.create(u.own("offsets"), 1)
	u.must(err)
	return func(n int) error {
		req := &kmsg.OffsetCommitRequest{Version: 8, Generation: -1, Group: u.inFirstShard("offsets", n)}
		req.Topics = []kmsg.OffsetCommitRequestTopic{
			{Topic: u.own("offsets"), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Metadata: &long}}},
		}
		return kerr.ErrorForCode(u.ask(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
}

func (u *user) subscribe(group string, topics ...string) error {
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: "m", SubscribedTopicNames: topics}
	r := u.ask(req).(*kmsg.ShareGroupHeartbeatResponse)
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

// batch returns a batch whose records have the texts as keys and values. by may be nil.
func (u *user) batch(by *batch.Producer, texts ...string) []byte {
	records := make([]batch.Record, len(texts))
	for i, text := range texts {
		records[i] = batch.Record{Key: []byte(text), Value: []byte(text), Timestamp: time.Now().UnixMilli()}
	}
	b, err := batch.BuildRecords(records, batch.BuildOptions{Producer: by})
	u.must(err)
	return b
}

// produce writes one batch to each of the first partitions of a topic.
func (u *user) produce(topic string, batches ...[]byte) (err error) {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for i, b := range batches {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: b})
	}
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 20_000, Topics: []kmsg.ProduceRequestTopic{t}}
	for _, p := range u.ask(req).(*kmsg.ProduceResponse).Topics[0].Partitions {
		err = errors.Join(err, kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage))
	}
	return err
}

func addProducers(u *user) adder {
	batches := make([][]byte, 25)
	_, err := u.create(u.own("producers"), int32(len(batches)), "flush.messages=1000000")
	u.must(err)
	return func(n int) error {
		for i := range batches {
			batches[i] = u.batch(&batch.Producer{ID: int64(n)}, "v")
		}
		return u.produce(u.own("producers"), batches...)
	}
}

func addShareGroups(u *user) adder {
	_, _ = u.create("common", 1) // it exists for the second user
	return func(n int) error {
		req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: u.own("share", n)}
		req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "common", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
		}
		r := u.ask(req).(*kmsg.AlterShareGroupOffsetsResponse)
		if r.ErrorCode != 0 {
			return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
		}
		return kafkaerr.FromCode(r.Topics[0].Partitions[0].ErrorCode, r.Topics[0].Partitions[0].ErrorMessage)
	}
}

// addKeys fills the index of a fair queue. No request is refused, so the node's health has to tell.
func addKeys(u *user) adder {
	name, queues := u.own("keys"), u.queues()
	_, err := u.create(name, 1, "cleanup.policy=ack")
	u.must(errors.Join(err, u.configure(name, "share.fair=true")))
	u.ask(&kmsg.AlterShareGroupOffsetsRequest{GroupID: name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
	}})
	return func(n int) error {
		u.must(u.produce(name, u.batch(nil, numbered(5000, strconv.Itoa(n)+"-%d")...)))
		ctx, cancel := context.WithTimeout(u.t.Context(), waitTimeout)
		defer cancel()
		got, err := queues.Receive(ctx, name, queue.ReceiveOptions{Max: 1, Wait: waitTimeout / 2})
		switch {
		case err != nil || len(got) == 0:
			u.t.Fatalf("no message: %v", err)
		case u.name == "a" && u.reached(bounds.Indexes.String()):
			return errors.New(bounds.Indexes.String())
		}
		return nil
	}
}

// addWorkerErrors rejects more and more messages at once. No request is refused here either.
func addWorkerErrors(u *user) adder {
	name, queues := u.own("errors"), u.queues()
	_, err := queues.Create(u.t.Context(), queue.Spec{Name: name, Partitions: 1})
	u.must(err)
	return func(n int) error {
		count := min(10<<n, 5000)
		u.must(u.produce(name, u.batch(nil, numbered(count, "%d")...)))
		got, err := queues.Receive(u.t.Context(), name, queue.ReceiveOptions{Max: count, Wait: waitTimeout / 2})
		u.must(err)
		var receipts []queue.Receipt
		for _, m := range got {
			receipts = append(receipts, m.Receipt)
		}
		for _, err := range queues.Fail(u.t.Context(), queue.Failure{Reason: long, Reject: true}, receipts...) {
			u.must(err)
		}
		if u.name == "a" && u.reached(bounds.WorkerErrors.String()) {
			return errors.New(bounds.WorkerErrors.String())
		}
		return nil
	}
}

func (u *user) openSession(n int, partitions int32) error {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.MaxRecords = 1, new(u.own("session")), new(fmt.Sprint(n)), 1
	t := kmsg.ShareFetchRequestTopic{TopicID: [16]byte{1}}
	for i := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i})
	}
	req.Topics = append(req.Topics, t)
	r := u.ask(req).(*kmsg.ShareFetchResponse)
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

const noSession = "the fetch got no session"

// openFetchSessions opens sessions with so many partitions. The end of the test closes them, because
// they outlive their connection.
func openFetchSessions(partitions int32) func(*user) adder {
	return each(func(u *user, _ int) error {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.SessionEpoch = 12, 0
		t := kmsg.FetchRequestTopic{Topic: u.own("fetched")}
		for i := range partitions {
			t.Partitions = append(t.Partitions, kmsg.FetchRequestTopicPartition{Partition: i})
		}
		req.Topics = append(req.Topics, t)
		id := u.ask(req).(*kmsg.FetchResponse).SessionID
		if id == 0 {
			return errors.New(noSession)
		}
		u.t.Cleanup(func() {
			req.SessionID, req.SessionEpoch, req.Topics = id, -1, nil
			u.ask(req)
		})
		return nil
	})
}
