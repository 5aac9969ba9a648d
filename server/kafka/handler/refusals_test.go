package handler

import (
	"fmt"
	"hash/crc32"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/testenv"
	"balsa/protocol/acl"
	"balsa/protocol/parts"
	"balsa/server/access"
	"balsa/server/kafka/facts"
	"balsa/server/metadata"
)

// fillAll sets every field of a message but its errors. Each list gets three elements, whose names
// are a, b and c. nth is the index of v in the list around it.
func fillAll(v reflect.Value, nth int) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(string(rune('a' + nth)))
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(2 * nth)) // as types of configs: unknown, topic, broker
	case reflect.Array:
		v.Index(0).SetUint(uint64(10 + nth))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillAll(v.Elem(), nth)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 3, 3))
		for i := range v.Len() {
			fillAll(v.Index(i), i)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && field.Name != "Version" && field.Name != "ErrorCode" {
				fillAll(value, nth)
			}
		}
	}
}

// filledRequest returns a request with all the fields that a version has on the wire.
func filledRequest(t *testing.T, key kmsg.Key, version int16) kmsg.Request {
	sent, received := key.Request(), key.Request()
	sent.SetVersion(version)
	received.SetVersion(version)
	fillAll(reflect.ValueOf(sent).Elem(), 0)
	if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatalf("%s v%d: %v", key.Name(), version, err)
	}
	return received
}

// rightsToA returns the rights to do everything with the resources of some types that are named a.
func rightsToA(kinds ...kmsg.ACLResourceType) *access.Rights {
	set := new(acl.Set)
	for _, kind := range kinds {
		set = set.With(acl.Binding{
			Type: kind, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "a", Principal: "User:u", Host: acl.Wildcard,
			Operation: kmsg.ACLOperationAll, Allow: true,
		})
	}
	img := metadata.NewImage()
	for i, name := range []string{"a", "b", "c"} {
		topic := &metadata.Topic{
			ID: metadata.TopicID{byte(10 + i)}, Name: name, Partitions: make([]metadata.Partition, 3),
		}
		img.SetTopic(topic)
	}
	return new(access.Cache).Rights(access.Caller{Principal: acl.User("u"), Host: "/127.0.0.1"}, &acl.Authorizer{Bindings: set}, img)
}

// refusals returns every way in which a version of an API is refused, as a whole and in parts.
func refusals(t *testing.T, a api, version int16) []kmsg.Response {
	const groups, ids, topics = kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId, kmsg.ACLResourceTypeTopic
	req := filledRequest(t, a.key, version)
	all := make([]kmsg.Response, 2) // of a group's coordinator, and of a transaction's
	switch a.key {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ListGroups, kmsg.DescribeGroups,
		kmsg.DeleteGroups, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete,
		kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe, kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupDescribe,
		kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets,
		kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets:
		all[0] = parts.Refuse(req, kerr.NotCoordinator)
	case kmsg.InitProducerID, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.ListTransactions, kmsg.DescribeTransactions:
		all[1] = parts.Refuse(req, kerr.NotCoordinator)
	}
	for _, rights := range []*access.Rights{rightsToA(), rightsToA(groups, ids), rightsToA(groups, ids, topics)} {
		req := filledRequest(t, a.key, version)
		decision := a.needs(rights, req)
		all = append(all, decision.Refused)
		if decision.Complete != nil {
			resp := req.ResponseKind()
			fillAll(reflect.ValueOf(resp).Elem(), 0)
			decision.Complete(resp)
			all = append(all, resp)
		}
	}
	return all
}

// Each request has the fields by which the gateway finds, splits and joins its parts.
func TestPlacesFitTheMessages(t *testing.T) {
	for _, a := range apis() {
		version := a.max
		if a.key == kmsg.AddPartitionsToTxn {
			version = 3 // later ones are for brokers
		}
		req := filledRequest(t, a.key, version)
		refused := func() kmsg.Response { return parts.Refuse(req, kerr.NotCoordinator) }
		fits := true
		switch a.at {
		case facts.Leaders, facts.Coordinators:
			var asked, answered []parts.Part
			parts.Each(req, func(p parts.Part) { p.Code = kerr.NotCoordinator.Code; asked = append(asked, p) })
			parts.Each(parts.Join(refused(), refused()), func(p parts.Part) { answered = append(answered, p) })
			fits = len(asked) >= 3 && len(answered) == 2*len(asked) &&
				!slices.ContainsFunc(answered, func(p parts.Part) bool { return !slices.Contains(asked, p) })
		case facts.GroupCoordinator:
			fits = parts.Group(req) == "a" && parts.FirstCode(refused()) == kerr.NotCoordinator.Code
		case facts.TransactionCoordinator:
			id, _ := parts.TransactionalID(req)
			fits = id == "a" && parts.FirstCode(refused()) == kerr.NotCoordinator.Code
		case facts.Everybody:
			fits = parts.FirstCode(parts.Join(req.ResponseKind(), refused())) == kerr.NotCoordinator.Code
		case facts.AnyBroker:
			fits = !a.is.Has(facts.Repeatable)
		}
		if !fits {
			t.Errorf("%s does not fit its place %d", a.key.Name(), a.at)
		}
		if a.is.Has(facts.Awaited) && !metadata.Served(int16(a.key)) {
			t.Errorf("%s awaits the controller, which does not serve it", a.key.Name())
		}
	}
}

// Every message of kmsg can be refused in every version, even if the broker does not serve it.
func TestRefuseEveryMessage(t *testing.T) {
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		for version := int16(0); key.Request() != nil && version <= key.Request().MaxVersion(); version++ {
			resp, again := parts.Refuse(filledRequest(t, key, version), kerr.InvalidRequest), key.Response()
			again.SetVersion(version)
			if err := again.ReadFrom(resp.AppendTo(nil)); err != nil || resp.GetVersion() != version {
				t.Errorf("%s v%d: %+v, %v", key.Name(), version, resp, err)
			}
		}
	}
}

// Clients look for an error in one place of each response, so the bytes of a refusal must not
// change. The file has a line for each API, with a checksum for each version.
func TestRefusalsOnTheWire(t *testing.T) {
	const file = "testdata/refusals.txt"
	stored, _ := os.ReadFile(file)
	var all strings.Builder
	for _, a := range apis() {
		line, shown := a.key.Name(), ""
		for version := a.min; version <= a.max; version++ {
			sum := crc32.NewIEEE()
			for _, resp := range refusals(t, a, version) {
				if sum.Write([]byte("next")); resp != nil {
					sum.Write(resp.AppendTo(nil))
					shown += fmt.Sprintf("\n%+v", resp)
				}
			}
			line += fmt.Sprintf(" v%d:%08x", version, sum.Sum32())
		}
		all.WriteString(line + "\n")
		if !testenv.Updating() && !strings.Contains(string(stored), line+"\n") {
			t.Logf("%s lacks the line\n%s\nfor the responses%.3000s", file, line, shown)
		}
	}
	testenv.Golden(t, file, all.String())
}
