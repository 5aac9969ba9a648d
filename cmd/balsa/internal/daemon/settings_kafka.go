package daemon

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server/metadata"
)

// imageVariable is set by the container image. There balsa takes the place of another broker, so it reads
// that broker's variables. Elsewhere they belong to other programs.
const imageVariable = envPrefix + "IN_IMAGE=true"

// InImage reports whether an environment is that of the container image.
func InImage(environ []string) bool { return slices.Contains(environ, imageVariable) }

// The config num.partitions is KAFKA_NUM_PARTITIONS in Apache Kafka's image, and KAFKA_CFG_NUM_PARTITIONS in
// Bitnami's.
const kafkaPrefix, bitnamiPrefix = "KAFKA_", "KAFKA_CFG_"

// serviceEntry matches the entries of the environment that Kubernetes and Docker add for a service. Unlike
// serviceVariable, it leaves out those that people set, such as KAFKA_JMX_PORT=9101.
var serviceEntry = regexp.MustCompile(
	`^\w+_((SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)\w*)=|PORT=(tcp|udp|sctp)://)`)

// kafkaConfig is a key of Kafka's server.properties that means the same as a setting.
type kafkaConfig struct {
	key, setting string
	unit         time.Duration // of a time; otherwise 0
}

// topicConfigs lists the configs about topics. Of several for one setting the first counts, as in Kafka.
// It lacks log.flush.interval.messages and .ms: in Kafka they add fsyncs, and here they would remove some.
func topicConfigs() []kafkaConfig {
	return []kafkaConfig{
		{key: "auto.create.topics.enable", setting: "auto-create-topics"},
		{key: "delete.topic.enable", setting: "delete-topics"},
		{key: "num.partitions", setting: "num-partitions"},
		{key: "default.replication.factor", setting: "default-replication-factor"},
		{key: "min.insync.replicas", setting: "min-insync-replicas"},
		{key: "message.max.bytes", setting: "message-max-bytes"},
		{key: "socket.request.max.bytes", setting: "max-request-bytes"}, // bounds message.max.bytes
		{key: "log.segment.bytes", setting: "log-segment-bytes"},
		{key: "log.retention.bytes", setting: "log-retention-bytes"},
		{key: "log.retention.ms", setting: "log-retention-ms"},
		{"log.retention.minutes", "log-retention-ms", time.Minute},
		{"log.retention.hours", "log-retention-ms", time.Hour},
		{key: "log.roll.ms", setting: "log-roll-ms"},
		{"log.roll.hours", "log-roll-ms", time.Hour},
		{"log.retention.check.interval.ms", "log-retention-check", time.Millisecond},
	}
}

// kafkaVariables turns the variables of Kafka's image into settings.
type kafkaVariables struct {
	unread   map[string]string // values by their keys in server.properties
	names    map[string]string // the names of their variables
	read     []string          // names of variables
	settings source

	overridden []override
}

// parseKafkaVariables notes the variables of Kafka's image. If a config has two, the one with the
// preferred prefix counts.
func parseKafkaVariables(environ []string, preferBitnami bool) *kafkaVariables {
	k := &kafkaVariables{unread: map[string]string{}, names: map[string]string{}, settings: source{}}
	for name, value := range givenVariables(environ) {
		if strings.HasPrefix(name, kafkaPrefix) {
			k.add(name, value, preferBitnami)
		}
	}
	for name, value := range givenVariables(environ) { // of Debezium's and Spotify's images
		key := map[string]string{
			"ADVERTISED_HOST_NAME": advertisedHostKey, "ADVERTISED_HOST": advertisedHostKey,
			"ADVERTISED_PORT": advertisedPortKey,
		}[name]
		if key != "" && k.names[key] == "" {
			k.unread[key], k.names[key] = value, name
		}
	}
	return k
}

// givenVariables iterates over the variables that people have set to a value.
func givenVariables(environ []string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for _, entry := range environ {
			name, value, _ := strings.Cut(entry, "=")
			value = strings.TrimSpace(value)
			if value != "" && !serviceEntry.MatchString(entry) && !yield(name, value) {
				return
			}
		}
	}
}

func (k *kafkaVariables) add(name, value string, preferBitnami bool) {
	rest, isBitnami := strings.CutPrefix(name, bitnamiPrefix)
	key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(rest, kafkaPrefix), "_", "."))
	// These configs decide which records are deleted, so the same variables must count in every image.
	preferBitnami = preferBitnami || strings.HasPrefix(key, "log.")
	switch other := k.names[key]; {
	case other == "":
	case isBitnami == preferBitnami:
		k.overridden = append(k.overridden, override{other, name})
	default:
		k.overridden = append(k.overridden, override{name, other})
		return
	}
	k.unread[key], k.names[key] = value, name
}

// variable returns the name of a config's variable. For a config that is not set, it is Apache Kafka's name.
func (k *kafkaVariables) variable(key string) string {
	return cmp.Or(k.names[key], kafkaPrefix+strings.ToUpper(strings.ReplaceAll(key, ".", "_")))
}

// addBrokerVariables reads the variables of Kafka's image about listeners and topics. It notes the names of
// the other ones and of RabbitMQ's, and the protections for which any product's variables ask.
func (s *Sources) addBrokerVariables(environ []string) error {
	for name, value := range givenVariables(environ) {
		if strings.HasPrefix(name, "RABBITMQ_") {
			s.ignored = append(s.ignored, name)
		}
		if name == "CREATE_TOPICS" || name == "SERVICES" { // of Debezium's image, and of LocalStack
			s.ignored = append(s.ignored, name)
		}
		if p, ok := otherDemand(name, value); ok {
			s.demands = append(s.demands, demand{name, p})
		}
	}
	k := parseKafkaVariables(environ, false)
	// Bitnami's image prefers KAFKA_X for the common configs, and KAFKA_CFG_X for the others. So the
	// weaker variable may ask for protection too.
	s.demands = slices.Concat(s.demands, k.demands(), parseKafkaVariables(environ, true).demands())
	if s.text("tls-client-auth") == "" {
		s.demands = append(s.demands, k.bitnamisDefault()...)
	}
	if err := k.checkAlone(s.text("peers") != "" || s.text("join") != ""); err != nil {
		return err
	}
	// The listeners are one whole: a part of them would contradict an address of balsa's own settings.
	own := s.firstGiven("listen", "advertise", "listeners", "advertised-listeners")
	if own == "" {
		if err := k.readListeners(); err != nil {
			return err
		}
	}
	if err := k.readTopics(); err != nil {
		return err
	}
	k.fitSizes(s)
	k.take(createTopicsKey) // KafkaTopics reads these two
	k.take(separatorKey)
	for _, key := range slices.Sorted(maps.Keys(k.unread)) {
		if own != "" && (strings.Contains(key, "listener") || strings.HasPrefix(key, "advertised.")) {
			s.overridden = append(s.overridden, override{k.variable(key), own})
		} else {
			s.ignored = append(s.ignored, k.variable(key))
		}
	}
	s.overridden = append(s.overridden, k.overridden...)
	if _, ok := k.settings["listeners"]; ok {
		s.requireOwnLogin()
	}
	s.ranked, s.fromKafka = slices.Insert(s.ranked, 1, k.settings), k.read
	return nil
}

// take returns the value of a config, or "" if it is not set. The variable then counts as read.
func (k *kafkaVariables) take(key string) string {
	value := k.unread[key]
	if value != "" {
		delete(k.unread, key)
		k.read = append(k.read, k.variable(key))
	}
	return value
}

// checkAlone refuses the variables of a cluster of several containers, unless balsa's settings describe one.
// Otherwise each container would be a cluster by itself, and clients would spread their records over them.
func (k *kafkaVariables) checkAlone(hasPeers bool) error {
	if strings.EqualFold(k.unread["process.roles"], "controller") {
		return cli.Usagef("remove this service: every node of balsa is a broker and a controller",
			"configuration: %s asks for a controller without a broker", k.variable("process.roles"))
	}
	var names []string
	for _, key := range slices.Sorted(maps.Keys(k.unread)) {
		replicas, _ := strconv.Atoi(k.unread[key])
		several := strings.HasSuffix(key, "replication.factor") && replicas > 1 ||
			strings.HasPrefix(key, "controller.quorum.") && strings.Contains(strings.Trim(k.unread[key], ","), ",")
		if several && !hasPeers {
			names = append(names, k.variable(key))
		}
	}
	if len(names) == 0 {
		return nil
	}
	verb, them := "is", "the variable"
	if len(names) > 1 {
		verb, them = "are", "the variables"
	}
	return cli.Usagef(
		"keep one broker and remove "+them+", or set BALSA_NODE_ID and BALSA_PEERS; see docs/containers.md",
		"configuration: %s %s meant for several nodes, but balsa would run alone", strings.Join(names, ", "), verb)
}

// fitSizes avoids three refusals that Kafka does not have. There the largest request bounds a message,
// no memory for requests has to be reserved, and before version 4 a segment may be tiny.
func (k *kafkaVariables) fitSizes(s *Sources) {
	const leastSegment = 1 << 20
	c := DefaultConfig()
	for _, name := range []string{"max-request-bytes", "message-max-bytes", "log-segment-bytes"} {
		if v, ok := k.settings[name]; ok {
			_ = set(&c, name, v.Value) // Merge reports a mistake
		}
	}
	if c.SegmentBytes > 0 && c.SegmentBytes < leastSegment {
		k.settings["log-segment-bytes"] = GivenValue{strconv.Itoa(leastSegment), k.variable("log.segment.bytes")}
	}
	largest := strconv.Itoa(int(c.MaxRequestBytes))
	if c.MaxMessageBytes > c.MaxRequestBytes && s.text("max-request-bytes") == "" {
		k.settings["message-max-bytes"] = GivenValue{largest, k.variable("message.max.bytes")}
	}
	if int64(c.MaxRequestBytes) > c.QueuedMaxBytes && s.text("queued-max-bytes") == "" {
		k.settings["queued-max-bytes"] = GivenValue{largest, k.variable("socket.request.max.bytes")}
	}
}

func (k *kafkaVariables) readTopics() error {
	for _, c := range topicConfigs() {
		if k.unread[c.key] == "" {
			continue
		}
		if first, done := k.settings[c.setting]; done {
			delete(k.unread, c.key)
			k.overridden = append(k.overridden, override{k.variable(c.key), first.place})
			continue
		}
		value, err := c.convert(k.take(c.key))
		if err != nil {
			return cli.Usagef("", "configuration: %w (%s)", err, k.variable(c.key))
		}
		k.settings[c.setting] = GivenValue{value, k.variable(c.key)}
	}
	var defaults, names []string
	for _, key := range slices.Sorted(maps.Keys(k.unread)) {
		if metadata.TakesTopicDefault(key) {
			defaults, names = append(defaults, key+"="+k.take(key)), append(names, k.variable(key))
		}
	}
	if len(defaults) > 0 {
		k.settings["topic-defaults"] = GivenValue{defaults, strings.Join(names, ", ")}
	}
	return nil
}

// convert returns a config's value in the form of its setting.
func (c kafkaConfig) convert(value string) (string, error) {
	if c.unit == 0 {
		return value, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	switch perUnit := c.unit.Milliseconds(); {
	case err != nil || n > math.MaxInt64/perUnit:
		return "", fmt.Errorf("%q is not a whole number", value)
	case c.unit == time.Millisecond: // its setting is a duration
		return value + "ms", nil
	case n < 0: // for ever
		return "-1", nil
	default:
		return strconv.FormatInt(n*perUnit, 10), nil
	}
}
