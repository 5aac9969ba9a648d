package daemon

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/server/config"
)

// start is the result of reading the variables and flags of a server.
type start struct {
	config.Config
	log string
	err error
}

func startWith(inContainer bool, flags map[string]any, environ ...string) (s start) {
	sources, err := GatherSources(nil, environ, flags)
	if s.err = err; err != nil {
		return s
	}
	if inContainer {
		sources.UseContainerDefaults()
	}
	if s.Config, s.err = sources.Merge(); s.err == nil {
		var logged bytes.Buffer
		sources.LogUnused(slog.New(slog.NewTextHandler(&logged, nil)), &s.Config)
		s.log = logged.String()
	}
	return s
}

// inImage starts with the image's command and variables.
func inImage(environ ...string) start { return startWith(true, nil, append(environ, imageVariable)...) }

func (s *start) listeners() string {
	var all []string
	for _, l := range s.ClientListeners() {
		all = append(all, fmt.Sprintf("%s %s as %s", l.Protocol, l.Address, l.Advertise))
	}
	return strings.Join(all, ", ")
}

func TestAddressesInTheImage(t *testing.T) {
	hostname, _ := os.Hostname()
	for environ, want := range map[string]string{
		"":                               "PLAINTEXT :9092 as localhost:9092",
		"BALSA_LISTEN= BALSA_ADVERTISE=": "PLAINTEXT :9092 as localhost:9092",
		"BALSA_ADVERTISE=kafka:9092":     "PLAINTEXT :9092 as kafka:9092",
		"BALSA_LISTEN=0.0.0.0:29092":     "PLAINTEXT 0.0.0.0:29092 as localhost:29092",
		"BALSA_LISTEN=10.0.0.5:9092":     "PLAINTEXT 10.0.0.5:9092 as 10.0.0.5:9092",
		"BALSA_SECURE=true":              "SASL_SSL :9092 as localhost:9092",

		"BALSA_LISTENERS=PLAINTEXT://:1,advertise=a:2":                "PLAINTEXT :1 as a:2",
		"BALSA_ADVERTISED_LISTENERS=PLAINTEXT://a:1":                  "PLAINTEXT :1 as a:1",
		"BALSA_ADVERTISED_LISTENERS=PLAINTEXT://a:1 BALSA_LISTEN=:2":  "PLAINTEXT :2 as a:1",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:1":                  "PLAINTEXT :1 as a:1",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:1":                   "PLAINTEXT :1 as " + hostname + ":1",
		"KAFKA_LISTENERS=PLAINTEXT://:1":                              "PLAINTEXT :1 as " + hostname + ":1",
		"KAFKA_LISTENERS=PLAINTEXT://a:1 BALSA_LISTEN=":               "PLAINTEXT a:1 as a:1",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://a:1 KAFKA_PORT=tcp://a:123": "SASL_PLAINTEXT a:1 as a:1",

		"KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://a:1":              "PLAINTEXT :9092 as a:1",
		"KAFKA_ADVERTISED_HOST_NAME=a":                                "PLAINTEXT :9092 as a:9092",
		"KAFKA_ADVERTISED_HOST_NAME=a KAFKA_PORT=1":                   "PLAINTEXT :1 as a:1",
		"KAFKA_ADVERTISED_HOST_NAME=a BALSA_SECURE=true":              "SASL_SSL :9092 as a:9092",
		"KAFKA_ADVERTISED_HOST_NAME=a KAFKA_LISTENERS=PLAINTEXT://:1": "PLAINTEXT :1 as a:1",
		"KAFKA_LISTENERS=PLAINTEXT://a:1,CONTROLLER://a:2":            "PLAINTEXT a:1 as a:1",
		"KAFKA_ADVERTISED_PORT=1":                                     "PLAINTEXT :9092 as localhost:1",
		"ADVERTISED_HOST_NAME=a ADVERTISED_PORT=1":                    "PLAINTEXT :9092 as a:1",

		"KAFKA_LISTENERS=raft://:3,in://:1,out://0.0.0.0:2 KAFKA_CONTROLLER_LISTENER_NAMES=raft " +
			"KAFKA_ADVERTISED_LISTENERS=out://localhost:2,raft://a:3,in://a:1 " +
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=raft:PLAINTEXT,in:PLAINTEXT,out:SASL_PLAINTEXT": "" +
			"PLAINTEXT :1 as a:1, SASL_PLAINTEXT 0.0.0.0:2 as localhost:2",
	} {
		s := inImage(strings.Fields(environ)...)
		if s.err != nil || s.listeners() != want || strings.Contains(s.log, "no effect") {
			t.Errorf("%s: %s, want %s; %v\n%s", environ, s.listeners(), want, s.err, s.log)
		}
	}
}

// Somebody who replaces the image's command may rely on the default, which is localhost.
func TestImageOpensNoPortForAnotherCommand(t *testing.T) {
	if s := startWith(false, nil, imageVariable); s.Listen != config.Default().Listen {
		t.Errorf("it listens on %q", s.Listen)
	}
}

func TestOwnAddressWinsOverKafkasListeners(t *testing.T) {
	s := inImage("KAFKA_LISTENERS=PLAINTEXT://:1", "BALSA_ADVERTISE=own:9092")
	if s.listeners() != "PLAINTEXT :9092 as own:9092" || !strings.Contains(s.log, "BALSA_ADVERTISE overrides it") {
		t.Errorf("%s; %v\n%s", s.listeners(), s.err, s.log)
	}
}

func TestVariablesOfOneListener(t *testing.T) {
	s := inImage("KAFKA_LISTENERS=SASL_PLAINTEXT://a:1",
		"KAFKA_LISTENER_NAME_SASL___PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=x",
		"KAFKA_LISTENER_NAME_SASL___PLAINTEXT_SASL_ENABLED_MECHANISMS=PLAIN")
	if got := s.ClientListeners()[0].Mechanisms; len(got) != 1 || !strings.Contains(s.log, "cannot log in") {
		t.Errorf("mechanisms %v; %v\n%s", got, s.err, s.log)
	}
}

func TestVariablesOfBitnamisImage(t *testing.T) {
	environ := []string{
		"KAFKA_CFG_LISTENERS=PLAINTEXT://:1,CONTROLLER://:2", "KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://a:1", "KAFKA_CFG_NODE_ID=0",
		"KAFKA_CFG_NUM_PARTITIONS=3", "KAFKA_NUM_PARTITIONS=4",
	}
	for range 2 {
		s := inImage(environ...)
		if s.err != nil || s.listeners() != "PLAINTEXT :1 as a:1" || s.NumPartitions != 4 {
			t.Errorf("%s, %d partitions; %v", s.listeners(), s.NumPartitions, s.err)
		}
		for _, named := range []string{"KAFKA_CFG_NODE_ID", "KAFKA_NUM_PARTITIONS overrides"} {
			if !strings.Contains(s.log, named) {
				t.Errorf("no %s in\n%s", named, s.log)
			}
		}
		slices.Reverse(environ)
	}
}

func TestBitnamisVariablesDecideAboutTheLogs(t *testing.T) {
	environ := []string{
		"KAFKA_CFG_LOG_RETENTION_HOURS=-1", "KAFKA_CFG_LOG_RETENTION_BYTES=-1", "KAFKA_CFG_LOG_CLEANUP_POLICY=compact",
	}
	want := inImage(environ...).Config
	environ = append(environ,
		"KAFKA_LOG_RETENTION_HOURS=1", "KAFKA_LOG_RETENTION_BYTES=1000", "KAFKA_LOG_CLEANUP_POLICY=delete")
	for range 2 {
		s := inImage(environ...)
		if s.err != nil || !reflect.DeepEqual(s.Config, want) ||
			!strings.Contains(s.log, "KAFKA_CFG_LOG_RETENTION_HOURS overrides") {
			t.Errorf("%v\n%s", s.err, s.log)
		}
		slices.Reverse(environ)
	}
}

func TestSizesThatKafkaAccepts(t *testing.T) {
	if s := inImage("KAFKA_LOG_SEGMENT_BYTES=1024"); s.err != nil || s.SegmentBytes != 1<<20 {
		t.Errorf("segments of %d bytes; %v", s.SegmentBytes, s.err)
	}
	const large = "KAFKA_MESSAGE_MAX_BYTES=1073741824"
	if s := inImage(large); s.err != nil || s.MaxMessageBytes != s.MaxRequestBytes {
		t.Errorf("messages of %d bytes; %v", s.MaxMessageBytes, s.err)
	}
	if s := inImage(large, "KAFKA_SOCKET_REQUEST_MAX_BYTES=1073741824"); s.err != nil || s.MaxMessageBytes != 1<<30 {
		t.Errorf("with large requests, messages of %d bytes; %v", s.MaxMessageBytes, s.err)
	}
}

func TestTopicVariablesOfKafka(t *testing.T) {
	s := inImage("KAFKA_AUTO_CREATE_TOPICS_ENABLE=FALSE", "KAFKA_NUM_PARTITIONS=3", "BALSA_NUM_PARTITIONS=4",
		"KAFKA_LOG_RETENTION_HOURS=24", "KAFKA_LOG_RETENTION_MINUTES=90", "KAFKA_LOG_ROLL_HOURS=2",
		"KAFKA_MESSAGE_MAX_BYTES=50000000", "KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS=1500", "KAFKA_LOG_SEGMENT_BYTES=",
		"KAFKA_LOG_CLEANUP_POLICY=compact,delete", "KAFKA_LOG_MESSAGE_TIMESTAMP_TYPE=LogAppendTime")
	want := inImage().Config
	want.AutoCreate, want.NumPartitions, want.MaxMessageBytes = false, 4, 50_000_000
	want.RetentionMs, want.SegmentMs, want.RetentionCheck = 90*60_000, 2*3_600_000, 1500*time.Millisecond
	want.TopicDefaults = []string{"log.cleanup.policy=compact,delete", "log.message.timestamp.type=LogAppendTime"}
	if s.err != nil || !reflect.DeepEqual(s.Config, want) {
		t.Errorf("%v\n got %+v\nwant %+v", s.err, s.Config, want)
	}
	for _, named := range []string{"KAFKA_LOG_RETENTION_MINUTES overrides", "BALSA_NUM_PARTITIONS overrides"} {
		if !strings.Contains(s.log, named) {
			t.Errorf("no %s in\n%s", named, s.log)
		}
	}
	if s := inImage("KAFKA_LOG_RETENTION_HOURS=-1"); s.RetentionMs != -1 {
		t.Errorf("-1 hours are %d ms; %v", s.RetentionMs, s.err)
	}
}

func TestOtherVariablesAreNamedOnceWithoutTheirValues(t *testing.T) {
	names := []string{"KAFKA_JMX_PORT", "KAFKA_LOG_DIRS", "KAFKA_NODE_ID", "KAFKA_OPTS", "RABBITMQ_DEFAULT_PASS"}
	var environ []string
	for _, name := range names {
		environ = append(environ, name+"=hunter2")
	}
	const amqp = "BALSA_AMQP_LISTEN="
	s := inImage(append(environ, amqp)...)
	if !reflect.DeepEqual(s.Config, inImage().Config) || strings.Contains(s.log, "hunter2") ||
		strings.Count(s.log, "\n") != 1 || !strings.Contains(s.log, strings.Join(names, " ")) {
		t.Errorf("%v\n%s", s.err, s.log)
	}
}

func TestLogNamesTheSettingThatIsMissing(t *testing.T) {
	for variable, want := range map[string]string{
		"CREATE_TOPICS=a:1:1":           "BALSA_TOPICS",
		"BALSA_PEERS=1@a:9192,2@b:9192": "BALSA_ADVERTISE",
		"RABBITMQ_DEFAULT_VHOST=a":      "BALSA_AMQP_LISTEN", "SERVICES=sqs": "BALSA_SQS_LISTEN",
	} {
		if s := inImage(variable); !strings.Contains(s.log, want) {
			t.Errorf("%s: %v\n%s", variable, s.err, s.log)
		}
	}
}

func TestSingleNodeNeedsNoProtectionOfKafkasController(t *testing.T) {
	s := inImage("KAFKA_LISTENERS=PLAINTEXT://:1,RAFT://:2", "KAFKA_CONTROLLER_LISTENER_NAMES=RAFT",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,RAFT:SASL_PLAINTEXT",
		"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN")
	if s.err != nil {
		t.Error(s.err)
	}
}

func TestVariablesThatChangeNothing(t *testing.T) {
	ofKubernetes := inImage("KAFKA_PORT=tcp://10.0.0.7:9092", "KAFKA_SERVICE_HOST=10.0.0.7", "KAFKA_SERVICE_PORT=9092",
		"KAFKA_SERVICE_PORT_CLIENT=9092", "KAFKA_PORT_9092_TCP=tcp://10.0.0.7:9092", "KAFKA_PORT_9092_TCP_PORT=9092",
		"KAFKA_UI_PORT=tcp://10.0.0.8:80", "RABBITMQ_PORT=tcp://10.0.0.9:5672")
	if !reflect.DeepEqual(ofKubernetes, inImage()) {
		t.Errorf("Kubernetes: %+v", ofKubernetes)
	}
	outside := startWith(false, nil, "KAFKA_LISTENERS=nonsense", "KAFKA_NUM_PARTITIONS=3", "RABBITMQ_DEFAULT_USER=a")
	if !reflect.DeepEqual(outside, startWith(false, nil)) {
		t.Errorf("outside the image: %+v", outside)
	}
}

func TestMistakesNameTheirVariable(t *testing.T) {
	for _, environ := range []string{
		"KAFKA_LISTENERS=kafka:9092",
		"KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092",
		"KAFKA_ADVERTISED_LISTENERS=OUTSIDE://a:1",
		"KAFKA_ADVERTISED_LISTENERS=SSL://a:1",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:1,OTHER://a:2 KAFKA_LISTENERS=PLAINTEXT://:1",
		"KAFKA_NUM_PARTITIONS=many",
		"KAFKA_LOG_RETENTION_HOURS=1d",
		"KAFKA_LOG_RETENTION_HOURS=9223372036854775807",
		"KAFKA_LOG_CLEANUP_POLICY=never",
		"BALSA_TOPIC_DEFAULTS=log.retention.ms=1",
		"KAFKA_PROCESS_ROLES=controller",
		"KAFKA_CFG_PROCESS_ROLES=controller",
		"KAFKA_CFG_LOG_RETENTION_HOURS=1d",
		"KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a:9093,1@b:9093",
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=2",
		// These would open a port to everybody.
		"KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 BALSA_ADVERTISE=a:9092",
		"KAFKA_SSL_CLIENT_AUTH=required BALSA_ADVERTISE=a:9092 BALSA_TLS_CERT=c BALSA_TLS_KEY=k",
		"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092 BALSA_ADVERTISE=a:9092",
		"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN",
		"BALSA_SASL_MECHANISMS=PLAIN BALSA_ADVERTISED_LISTENERS=PLAINTEXT://a:1",
		"BALSA_SECURE=true KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:1",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093",
	} {
		name, _, _ := strings.Cut(environ, "=")
		if s := inImage(strings.Fields(environ)...); s.err == nil || !strings.Contains(s.err.Error(), name) {
			t.Errorf("%s: %v", environ, s.err)
		}
	}
	if s := inImage("KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093", "BALSA_PEERS=1@a:9192,2@b:9192"); s.err != nil {
		t.Errorf("with peers: %v", s.err)
	}
}

func TestSettingWithoutEffectIsNamed(t *testing.T) {
	for environ, want := range map[string]string{
		"BALSA_RACK=a":                         `from=BALSA_RACK reason="--rack overrides it"`,
		"BALSA_RACK=b":                         "",
		"BALSA_RACK= BALSA_SUPER_USERS=":       "",
		"BALSA_SUPER_USERS=User:a":             "authorize is off",
		"BALSA_OAUTH_JWKS=keys.json":           "no listener has the protocol SASL",
		"BALSA_OAUTH_ISSUER=a":                 "oauth-jwks is not set",
		"BALSA_PEER_TLS_CERT=a.pem":            "peer-tls is off",
		"BALSA_SQS_DISK_ENCRYPTED=true":        "sqs-listen is not set",
		"BALSA_SQS_DISK_ENCRYPTED=false":       "",
		"BALSA_ADVERTISED_LISTENERS=OUT://a:1": "no listener is called OUT",

		"BALSA_ADVERTISED_LISTENERS=PLAINTEXT://a:1":                     "",
		"BALSA_ADVERTISED_LISTENERS=PLAINTEXT://a:1 BALSA_ADVERTISE=b:1": "advertise overrides it",
		"BALSA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL":             "listeners is not set",
		"BALSA_LISTENERS=PLAINTEXT://a:1 BALSA_TLS_CLIENT_AUTH=required": "no listener has the protocol SSL",
		"BALSA_LISTENERS=PLAINTEXT://a:1 BALSA_SASL_MECHANISMS=PLAIN":    "no listener has the protocol SASL",
	} {
		s := startWith(false, map[string]any{"rack": "b"}, strings.Fields(environ)...)
		if s.err != nil || !strings.Contains(s.log, want) || want == "" && s.log != "" {
			t.Errorf("%s: want %q; %v\n%s", environ, want, s.err, s.log)
		}
	}
}

func TestListenersOverrideKafkasSingleAddress(t *testing.T) {
	s := inImage("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:1",
		"KAFKA_ADVERTISED_HOST_NAME=b", "KAFKA_ADVERTISED_PORT=2")
	if strings.Contains(s.log, "no settings") || strings.Count(s.log, "KAFKA_ADVERTISED_LISTENERS overrides it") != 2 {
		t.Errorf("%v\n%s", s.err, s.log)
	}
}
