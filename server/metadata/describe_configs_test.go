package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/config"
)

func describe(w *world, version int16, kind kmsg.ConfigResourceType, name string, keys ...string) kmsg.DescribeConfigsResponseResource {
	w.t.Helper()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version, req.IncludeSynonyms, req.IncludeDocumentation = version, true, true
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = kind, name, keys
	req.Resources = append(req.Resources, r)
	encoded := NewResolver(w.config).DescribeConfigs(w.image, req).AppendTo(nil)
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	if err := resp.ReadFrom(encoded); err != nil {
		w.t.Fatal(err)
	}
	return resp.Resources[0]
}

// unsynonymous reports whether a topic config has no synonym unless the topic or a broker sets it.
func unsynonymous(name string) bool {
	return topicConfigs.byName[name].Broker == "" || name == "segment.ms" || name == "segment.jitter.ms"
}

func TestDescribeTopic(t *testing.T) {
	for version := int16(1); version <= 4; version++ {
		w := newWorld(t, 1)
		w.create("t", 1, 1, "retention.ms", "5")
		r := describe(w, version, onTopic, "t")
		if r.ErrorCode != 0 || len(r.Configs) != len(topicConfigs.sorted)-12-len(rareKafkaConfigs()) {
			t.Fatalf("code %d, %d configs, want all %d but the hidden ones",
				r.ErrorCode, len(r.Configs), len(topicConfigs.sorted))
		}
		for _, c := range r.Configs {
			if c.Value == nil || c.ReadOnly || c.IsSensitive ||
				(len(c.ConfigSynonyms) == 0) != unsynonymous(c.Name) {
				t.Errorf("%+v", c)
			}
			if version >= 3 && (c.ConfigType == 0 || text(c.Documentation) == "") {
				t.Errorf("v%d: %s has no type or documentation", version, c.Name)
			}
		}
	}
	w := newWorld(t, 1)
	w.config.NodeID = 1
	w.create("t", 1, 1, "retention.ms", "5")
	w.alter(onBroker, "1", "log.retention.ms=6")
	r := describe(w, 4, onTopic, "t", "retention.ms", "nonsense")
	if len(r.Configs) != 1 {
		t.Fatalf("%d configs, want the one asked for", len(r.Configs))
	}
	c := r.Configs[0]
	var synonyms []string
	for _, s := range c.ConfigSynonyms {
		synonyms = append(synonyms, fmt.Sprintf("%s=%s/%d", s.Name, text(s.Value), s.Source))
	}
	if text(c.Value) != "5" || c.Source != kmsg.ConfigSourceDynamicTopicConfig || c.ConfigType != kmsg.ConfigTypeLong ||
		fmt.Sprint(synonyms) != "[retention.ms=5/1 log.retention.ms=6/2 log.retention.hours=168/5]" {
		t.Errorf("%+v, synonyms %v", c, synonyms)
	}
}

func TestDescribeBroker(t *testing.T) {
	w := newWorld(t, 2)
	w.config.NodeID, w.config.DataDir = 1, "/elsewhere"
	w.alter(onBroker, "", "log.retention.ms=6")
	got := map[string]kmsg.DescribeConfigsResponseResourceConfig{}
	for _, c := range describe(w, 4, onBroker, "1").Configs {
		got[c.Name] = c
	}
	for name, want := range map[string]struct {
		value    string
		source   kmsg.ConfigSource
		readOnly bool
	}{
		"log.dirs":                    {"/elsewhere", kmsg.ConfigSourceStaticBrokerConfig, true},
		"node.id":                     {"1", kmsg.ConfigSourceDefaultConfig, true},
		"auto.create.topics.enable":   {"true", kmsg.ConfigSourceDefaultConfig, true},
		"log.retention.ms":            {"6", kmsg.ConfigSourceDynamicDefaultBrokerConfig, false},
		"log.flush.interval.messages": {"1", kmsg.ConfigSourceDefaultConfig, false},
		"default.replication.factor":  {"2", kmsg.ConfigSourceStaticBrokerConfig, true},
	} {
		if c := got[name]; text(c.Value) != want.value || c.Source != want.source || c.ReadOnly != want.readOnly {
			t.Errorf("%s: %q from %v, read-only %v; want %+v", name, text(c.Value), c.Source, c.ReadOnly, want)
		}
	}
	defaults := describe(w, 4, onBroker, "")
	if len(defaults.Configs) != 1 || defaults.Configs[0].Name != "log.retention.ms" {
		t.Errorf("all brokers: %+v", defaults.Configs)
	}
}

// TestDescribeUnits: configs that exist in several units are described as by Apache Kafka 4.3.1,
// where the expected answers were recorded.
func TestDescribeUnits(t *testing.T) {
	w := newWorld(t, 1)
	w.config.NodeID = 1
	w.create("t", 1, 1)
	show := func(kind kmsg.ConfigResourceType, resource, name string) string {
		c := describe(w, 4, kind, resource, name).Configs[0]
		s := "null"
		if c.Value != nil {
			s = *c.Value
		}
		for _, synonym := range c.ConfigSynonyms {
			s += fmt.Sprintf(" %v:%s=%s", synonym.Source, synonym.Name, text(synonym.Value))
		}
		return s
	}
	check := func(kind kmsg.ConfigResourceType, resource, name, want string) {
		t.Helper()
		if got := show(kind, resource, name); got != want {
			t.Errorf("%s of %s: %s\nwant %s", name, resource, got, want)
		}
	}
	check(onBroker, "1", "log.retention.hours", "168 DEFAULT_CONFIG:log.retention.hours=168")
	check(onBroker, "1", "log.retention.minutes", "null")
	check(onBroker, "1", "log.retention.ms", "null")
	check(onBroker, "1", "log.roll.hours", "168 DEFAULT_CONFIG:log.roll.hours=168")
	check(onBroker, "1", "log.roll.ms", "null")
	check(onBroker, "1", "log.roll.jitter.ms", "null")
	check(onTopic, "t", "retention.ms", "604800000")
	check(onTopic, "t", "segment.jitter.ms", "0")
	w.alter(onBroker, "1", "log.retention.ms=1000000")
	const set = "1000000 DYNAMIC_BROKER_CONFIG:log.retention.ms=1000000 DEFAULT_CONFIG:log.retention.hours=168"
	check(onBroker, "1", "log.retention.ms", set)
	check(onBroker, "1", "log.retention.minutes", "null")
	check(onTopic, "t", "retention.ms", set)
	w.alter(onTopic, "t", "segment.ms=5")
	check(onTopic, "t", "segment.ms", "5 DYNAMIC_TOPIC_CONFIG:segment.ms=5")
	if r := w.alter(onBroker, "", "log.retention.hours=5"); text(r.ErrorMessage) != "Cannot update these configs dynamically: [log.retention.hours]" {
		t.Errorf("%+v", r)
	}
}

func TestDescribeGroup(t *testing.T) {
	w := newWorld(t, 1)
	w.alter(onGroup, "g", "share.auto.offset.reset=by_duration:PT1H")
	for _, c := range describe(w, 4, onGroup, "g").Configs {
		set := c.Name == "share.auto.offset.reset"
		if set != (c.Source == kmsg.ConfigSourceGroupConfig) || set != (text(c.Value) == "by_duration:PT1H") {
			t.Errorf("%s: %q from %v", c.Name, text(c.Value), c.Source)
		}
	}
}

func TestDescribeRefuses(t *testing.T) {
	w := newWorld(t, 2)
	w.config.NodeID = 1
	for _, c := range []struct {
		kind kmsg.ConfigResourceType
		name string
		code *kerr.Error
	}{
		{onTopic, "x", kerr.UnknownTopicOrPartition},
		{onTopic, "", kerr.InvalidTopicException},
		{onTopic, "a b", kerr.InvalidTopicException},
		{onBroker, "2", kerr.InvalidRequest}, // another broker's static configs are unknown here
		{onBroker, "x", kerr.InvalidRequest},
		{onGroup, "", kerr.InvalidRequest},
		{kmsg.ConfigResourceTypeBrokerLogger, "1", kerr.InvalidRequest},
	} {
		if r := describe(w, 4, c.kind, c.name); r.ErrorCode != c.code.Code || r.ErrorMessage == nil {
			t.Errorf("%v %q: %+v, want code %d", c.kind, c.name, r, c.code.Code)
		}
	}
}

// TestDescribeAfterDowngrade: configs that a later release has set are left out.
func TestDescribeAfterDowngrade(t *testing.T) {
	w := newWorld(t, 1)
	w.config.NodeID = 1
	topic := w.create("t", 1, 1)
	v := "x"
	w.apply([]Record{
		ConfigChanged{Scope: ScopeBroker, Broker: -1, Key: "from.the.future", Value: &v},
		ConfigChanged{Scope: ScopeTopic, Topic: topic.ID, Key: "from.the.future", Value: &v},
	})
	for _, r := range []kmsg.DescribeConfigsResponseResource{describe(w, 4, onBroker, ""), describe(w, 4, onBroker, "1"), describe(w, 4, onTopic, "t")} {
		if r.ErrorCode != 0 {
			t.Errorf("%v %q: code %d", r.ResourceType, r.ResourceName, r.ErrorCode)
		}
	}
	if got := NewResolver(w.config).TopicConfig(w.image, w.image.Topic("t")); !got.CleanupDelete {
		t.Errorf("%+v", got)
	}
}

// TestDescribeWithoutNames: both null and an empty list of names ask for all configs.
func TestDescribeWithoutNames(t *testing.T) {
	w := newWorld(t, 1)
	w.config.NodeID = 1
	w.create("t", 1, 1)
	w.alter(onBroker, "", "log.retention.ms=6")
	for _, asked := range []struct {
		kind kmsg.ConfigResourceType
		name string
	}{{onTopic, "t"}, {onBroker, "1"}, {onBroker, ""}, {kmsg.ConfigResourceTypeGroupConfig, "g"}, {configResourceClientMetrics, "m"}} {
		all := len(describe(w, 4, asked.kind, asked.name).Configs)
		if got := len(describe(w, 4, asked.kind, asked.name, []string{}...).Configs); got != all || all == 0 {
			t.Errorf("%s %q: %d configs, want all %d", asked.kind, asked.name, got, all)
		}
	}
}

// TestDescribeQueueGroup: the group of a queue starts at the earliest record by default, and its
// description says so.
func TestDescribeQueueGroup(t *testing.T) {
	w := newWorld(t, 1)
	w.create("jobs", 1, 1, "cleanup.policy", "ack")
	w.create("events", 1, 1)
	for group, want := range map[string]string{"jobs": "earliest", "events": "latest", "g": "latest"} {
		if got := text(describe(w, 4, kmsg.ConfigResourceTypeGroupConfig, group, shareAutoOffsetReset).Configs[0].Value); got != want {
			t.Errorf("group %s: %s, want %s", group, got, want)
		}
	}
}

func TestDescribeSecurity(t *testing.T) {
	w := newWorld(t, 1)
	w.config.NodeID = 1
	var err error
	if w.config.Listeners, err = config.ParseListeners("IN://0.0.0.0:1,protocol=SASL_PLAINTEXT,advertise=in:1 SSL://b:2"); err != nil {
		t.Fatal(err)
	}
	w.config.TLSCert, w.config.SuperUsers, w.config.Authorize = "cert.pem", []string{"User:a", "User:b"}, true
	w.config.OAuthJWKS = "https://me:secret@issuer/keys"
	for name, want := range map[string]string{
		"listeners":                           "IN://0.0.0.0:1,SSL://b:2",
		"advertised.listeners":                "IN://in:1,SSL://b:2",
		"listener.security.protocol.map":      "IN:SASL_PLAINTEXT,SSL:SSL",
		"super.users":                         "User:a;User:b",
		"authorizer.class.name":               "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"ssl.keystore.location":               "cert.pem",
		"sasl.oauthbearer.jwks.endpoint.url":  "https://me:xxxxx@issuer/keys",
		"sasl.oauthbearer.clock.skew.seconds": "30",
	} {
		r := describe(w, 4, onBroker, "1", name)
		if len(r.Configs) != 1 || text(r.Configs[0].Value) != want || !r.Configs[0].ReadOnly {
			t.Errorf("%s: %+v, want %s", name, r.Configs, want)
		}
	}
}

func TestImageForListener(t *testing.T) {
	w := newWorld(t, 3)
	several := w.image.Brokers[2]
	several.Endpoints = []Endpoint{{Name: ClientListener, Host: "plain", Port: 1}, {Name: "SSL", Host: "tls", Port: 2}}
	one := w.image.Brokers[3]
	one.Endpoints = several.Endpoints[1:]
	if w.image.ForListener(ClientListener) != w.image || w.image.ForListener("") != w.image {
		t.Error("without endpoints the image is the same")
	}
	w.image.Brokers[2], w.image.Brokers[3] = several, one
	for listener, want := range map[string]string{"": "1=host:9092 2=host:9092 3=host:9092", ClientListener: "1=host:9092 2=plain:1", "SSL": "2=tls:2 3=tls:2", "OUT": ""} {
		var seen []string
		for _, b := range w.image.ForListener(listener).SortedBrokers() {
			seen = append(seen, fmt.Sprintf("%d=%s:%d", b.ID, b.Host, b.Port))
		}
		if got := strings.Join(seen, " "); got != want {
			t.Errorf("listener %q: %s, want %s", listener, got, want)
		}
	}
}
