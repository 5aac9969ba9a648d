package metadata

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

// declared says what keeps a kind of metadata from growing without end.
type declared struct {
	bound bounds.Kind
	grow  Record // adds such a thing, which must count for bound
	fixed string // without a bound: why no client can make it grow
}

func groupConfig(name string) ConfigChanged {
	return ConfigChanged{Scope: ScopeGroup, Group: "g", Key: name, Value: new("1")}
}

// declarations has a row for each field of Image.
func declarations(topic TopicID) map[string][]declared {
	const (
		single   = "one value"
		byBroker = "one entry for each broker"
	)
	partitions := []Partition{{Replicas: []raft.NodeID{1}}}
	return map[string][]declared{
		"Version": {{fixed: single}}, "last": {{fixed: "maxHistory"}}, "tombstones": {{fixed: "maxTombstones"}},
		"ClusterID":    {{grow: ClusterIDSet{}, fixed: single}},
		"NextProducer": {{grow: ProducerIDsAllocated{}, fixed: single}},
		"Features":     {{grow: FeatureSet{}, fixed: "SupportedFeatures"}},
		"Brokers":      {{grow: BrokerRegistered{}, fixed: byBroker}},
		"Unregistered": {{grow: BrokerUnregistered{}, fixed: byBroker}},
		"Settings":     {{grow: settingsSet{}, fixed: byBroker}},
		"topics": {
			{bound: bounds.Replicas, grow: TopicCreated{Topic{ID: TopicID{7}, Name: "new", Partitions: partitions}}},
			{bound: bounds.Replicas, grow: PartitionsAdded{Topic: topic, First: 1, Partitions: partitions}},
			{bound: bounds.TopicConfigs, grow: ConfigChanged{Scope: ScopeTopic, Topic: topic, Value: new("1")}},
			{grow: defaultReplicasSet{}, fixed: "a flag of the topic"},
			{grow: PartitionChanged{}, fixed: "one replica for each broker"},
		},
		"BrokerConfigs": {{fixed: "brokerConfigs for each broker"}},
		"groupConfigs":  {{bound: bounds.GroupConfigs, grow: groupConfig("share.ordering")}},
		"ClientMetrics": {{bound: bounds.ClientMetrics, grow: ConfigChanged{Scope: ScopeClientMetrics, Value: new("1")}}},
		"Quotas":        {{bound: bounds.Quotas, grow: QuotaChanged{Key: "k", Value: new(1.0)}}},
		"ACLs":          {{bound: bounds.ACLs, grow: ACLsCreated{[]acl.Binding{{Name: "n"}}}}},
		"SCRAM":         {{bound: bounds.Users, grow: SCRAMChanged{User: "u", Credential: &SCRAMCredential{}}}},
		"Tokens":        {{bound: bounds.Tokens, grow: TokenSet{DelegationToken{ID: "t"}}}},
		"Routing":       {{bound: bounds.Routing, grow: routingChanged{routing.Change{Entry: &routing.Exchange{}}}}},
		"owners":        {{bound: bounds.Owners, grow: ownerChanged{"g", owner.TheRoute(), &owner.Owner{}}}},
	}
}

func families(t *configTable) []*ConfigDef {
	return slices.DeleteFunc(slices.Clone(t.sorted), func(d *ConfigDef) bool { return d.Prefix == "" })
}

// held returns how much of a limit an image without users takes.
func (w *world) held(img *Image, kind bounds.Kind) int64 {
	u := w.decider.usageOf(img)
	if kind == bounds.Replicas {
		return u.replicasOf(1).Held("")
	}
	if l := u.ledgers[kind]; l != nil {
		return l.Held("")
	}
	return w.decider.newBudget(img).ledger(kind).Held("")
}

// A new field of Image, a new record or a new family of configs needs a row in package bounds, and
// code in usage.go that counts it.
func TestAllMetadataHasALimit(t *testing.T) {
	w := newWorld(t, 1)
	rows := declarations(w.create("t", 1, 1).ID)
	for field := range reflect.TypeFor[Image]().Fields() {
		if rows[field.Name] == nil {
			t.Errorf("Image.%s has no declared limit", field.Name)
		}
	}
	for _, d := range families(groupConfigs) {
		rows[d.Name] = []declared{{bound: d.bound, grow: groupConfig(d.Prefix + "x")}}
	}
	for _, table := range []*configTable{topicConfigs, brokerConfigs, clientMetricsConfigs} {
		for _, d := range families(table) {
			t.Errorf("the family %s has no declared limit: only those of groups are counted apart", d.Name)
		}
	}
	known := []recordKind{kindTopicDeleted, kindACLsDeleted, kindTokenDeleted} // these only remove
	for name, row := range rows {
		for _, d := range row {
			if d.grow != nil {
				known = append(known, d.grow.kind())
			}
			switch {
			case d.fixed != "":
			case d.bound == 0:
				t.Errorf("%s has no declared limit", name)
			case w.held(w.image, d.bound) >= w.held(w.image.Apply(w.image.Version+1, []Record{d.grow}), d.bound):
				t.Errorf("%s: a %T does not count for the limit on %s", name, d.grow, d.bound)
			}
		}
	}
	for kind := range 256 {
		if l := layoutOf(recordKind(kind), recordVersion); l != nil && !slices.Contains(known, recordKind(kind)) {
			t.Errorf("the record %T has no declared limit", l)
		}
	}
}

// newTeams returns a world with a hundredth of the limits. The users a and b have their own
// prefixes.
func newTeams(t *testing.T) *world {
	w := newWorld(t, 1)
	w.config.Authorize, w.config.MaxReplicas = true, 136
	w.decider.Bounds = bounds.New(bounds.Config{Percent: 1, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	var records []Record
	for _, user := range []string{"a", "b"} {
		for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup} {
			records = append(records, ACLsCreated{[]acl.Binding{{
				Type: kind, Pattern: kmsg.ACLResourcePatternTypePrefixed, Name: user + "-",
				Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationAll, Allow: true,
			}}})
		}
	}
	w.apply(records)
	return w
}

func TestOneUserLeavesRoomInTheMetadata(t *testing.T) {
	long := strings.Repeat("x", 1000)
	create := func(w *world, name string, configs ...string) *string {
		return w.tryCreate(topicRequest(name, 1, 1, configs...)).ErrorMessage
	}
	set := func(config string) func(*world, string) *string {
		return func(w *world, name string) *string { return w.alter(onGroup, name, config).ErrorMessage }
	}
	for kind, add := range map[bounds.Kind]func(w *world, name string) (refusal *string){
		bounds.Replicas: func(w *world, name string) *string { return create(w, name) },
		bounds.TopicConfigs: func(w *world, name string) *string {
			return create(w, name, "cleanup.policy", strings.Repeat("delete,", 2000)+"delete")
		},
		bounds.GroupConfigs: func(w *world, name string) *string { return set("share.ordering=key")(w, name+long) },
		bounds.Overrides:    set("share.key.rate.for." + long + "=5/1s"),
		bounds.Filters:      set(`share.filter.t={"h":["` + long + `"]}`),
		bounds.Schedules: func(w *world, name string) *string {
			const daily = `={"cron":"@daily"}`
			create(w, name, "cleanup.policy", "ack")
			return w.alter(onGroup, name, "share.schedule.a"+daily, "share.schedule.b"+daily).ErrorMessage
		},
		bounds.Owners: func(w *world, name string) *string {
			req := incremental(onGroup, name+long)
			(&owner.Edit{Begin: []owner.Key{owner.HoldOn("t")}}).Attach(&req.Resources[0].UnknownTags)
			return w.do(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorMessage
		},
	} {
		w := newTeams(t)
		var refusal *string
		n := 0
		for ; refusal == nil && n < 1000; n++ {
			refusal = add(w, fmt.Sprint("a-", n))
		}
		if n < 10 || !strings.Contains(text(refusal), kind.String()) ||
			!strings.Contains(text(refusal), "this user may have") {
			t.Errorf("%s: after %d: %s", kind, n, text(refusal))
		}
		if refusal := add(w, "b-0"); refusal != nil {
			t.Errorf("%s: another user: %s", kind, *refusal)
		}
	}
}

func TestOneUserLeavesRoomForTokens(t *testing.T) {
	w := newTeams(t)
	create := func(user string) int16 {
		d, err := w.decider.Decide(w.image, acl.User(user), kmsg.NewPtrCreateDelegationTokenRequest())
		if err != nil {
			t.Fatal(err)
		}
		w.apply(d.Records)
		return d.Response.(*kmsg.CreateDelegationTokenResponse).ErrorCode
	}
	for range bounds.MaxUserTokens / 100 {
		if code := create("a"); code != 0 {
			t.Fatalf("code %d after %d tokens", code, len(w.image.Tokens))
		}
	}
	if a, b := create("a"), create("b"); a != kerr.PolicyViolation.Code || b != 0 {
		t.Errorf("one token too many: code %d; another user: code %d", a, b)
	}
}

// Earlier releases stored any amount.
func TestMetadataBeyondALimit(t *testing.T) {
	w := newTeams(t)
	var records []Record
	var removals []string
	for i := range 10_000 { // also more than MaxEntryBytes
		name := fmt.Sprintf("share.key.rate.for.%01000d", i)
		records = append(records, ConfigChanged{Scope: ScopeGroup, Group: "a-old", Key: name, Value: new("5/1s")})
		removals = append(removals, name)
	}
	w.apply(records)
	restored, err := RestoreImage(w.image.Snapshot())
	if err != nil || len(restored.GroupConfigs("a-old")) != len(records) {
		t.Fatalf("restore: %v", err)
	}
	w.image = restored
	remove := func(names ...string) *string {
		req := incremental(onGroup, "a-old")
		for _, name := range names {
			op := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
			req.Resources[0].Configs = append(req.Resources[0].Configs, op)
		}
		return w.do(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorMessage
	}
	add := func(group string) *string { return w.alter(onGroup, group, "share.key.rate.for.k=1/1s").ErrorMessage }
	if add("a-new") == nil {
		t.Error("a user beyond the limit gets more")
	}
	for what, refusal := range map[string]*string{
		"another user":    add("b-new"),
		"another value":   w.alter(onGroup, "a-old", removals[0]+"=1000/1m").ErrorMessage,
		"another kind":    w.alter(onGroup, "a-old", "share.paused=true").ErrorMessage,
		"remove one":      remove(removals[0]),
		"remove the rest": remove(removals[1:]...),
		"add after that":  add("a-new"),
	} {
		if refusal != nil {
			t.Errorf("%s: %s", what, *refusal)
		}
	}
}

// The items of a request count for each other, and those that are only validated count no longer.
func TestLimitsWithinARequest(t *testing.T) {
	w := newTeams(t)
	req := &kmsg.CreateTopicsRequest{ValidateOnly: true}
	for i := range 3 {
		req.Topics = append(req.Topics, topicRequest(fmt.Sprint("a-", i), 50, 1))
	}
	for range 2 {
		got := w.do(req).(*kmsg.CreateTopicsResponse).Topics
		if got[0].ErrorCode != 0 || got[1].ErrorCode != 0 || got[2].ErrorCode != kerr.PolicyViolation.Code {
			t.Errorf("codes %d, %d and %d", got[0].ErrorCode, got[1].ErrorCode, got[2].ErrorCode)
		}
	}
}

// Items that are refused or only validated cost the controller as much as others.
func TestWorkOfARequest(t *testing.T) {
	w := newWorld(t, 1)
	w.config.MaxReplicas = 100
	topics, configs := &kmsg.CreateTopicsRequest{Version: 7}, &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: true}
	ops := make([]string, 1000)
	for i := range ops {
		ops[i] = fmt.Sprintf(`share.schedule.%d={"cron":"@daily"}`, i)
	}
	for i := range 10 {
		topics.Topics = append(topics.Topics, topicRequest(fmt.Sprint("large", i), MaxPartitionsPerRequest, 1))
		queue := w.create(fmt.Sprint("q", i), 1, 1, "cleanup.policy", "ack")
		configs.Resources = append(configs.Resources, incremental(onGroup, queue.Name, ops...).Resources...)
	}
	validated := w.do(configs).(*kmsg.IncrementalAlterConfigsResponse).Resources
	if validated[0].ErrorCode != 0 {
		t.Errorf("the schedules of one queue: %s", text(validated[0].ErrorMessage))
	}
	created := w.do(topics).(*kmsg.CreateTopicsResponse).Topics
	for _, refusal := range []*string{validated[9].ErrorMessage, created[9].ErrorMessage} {
		if !strings.Contains(text(refusal), bounds.RequestWork.String()) {
			t.Errorf("the last item: %s", text(refusal))
		}
	}
}
