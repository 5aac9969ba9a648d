package daemon

import (
	"reflect"
	"strings"
	"testing"
)

func TestFlushVariablesOfKafkaRemoveNoFsync(t *testing.T) {
	for _, prefix := range []string{kafkaPrefix, bitnamiPrefix} {
		s := inImage(prefix+"LOG_FLUSH_INTERVAL_MESSAGES=10000", prefix+"LOG_FLUSH_INTERVAL_MS=60000")
		if s.err != nil || !reflect.DeepEqual(s.Config, inImage().Config) || !strings.Contains(s.log, "ignored") {
			t.Errorf("%s: %d messages, %d ms; %v\n%s", prefix, s.FlushMessages, s.FlushMs, s.err, s.log)
		}
	}
}

// expand replaces the abbreviations in the variables of a case.
func expand(environ string) []string {
	return strings.Fields(strings.NewReplacer(
		"_MAP=", "_LISTENER_SECURITY_PROTOCOL_MAP=",
		"+own", "BALSA_ADVERTISE=a:9092",
		"+tls", "BALSA_TLS_CERT=c BALSA_TLS_KEY=k",
		"+mtls", "BALSA_TLS_CERT=c BALSA_TLS_KEY=k BALSA_TLS_CLIENT_CA=ca BALSA_TLS_CLIENT_AUTH=required",
		"+peers", "BALSA_PEERS=1@a:9192,2@b:9192",
		"+amqp", "BALSA_AMQP_LISTEN=:5672",
		"+sqs", "BALSA_SQS_LISTEN=:4566",
	).Replace(environ))
}

// The error names the first variable of each case.
func TestNoPortLacksTheProtectionThatAVariableAsksFor(t *testing.T) {
	for _, environ := range []string{
		"KAFKA_CFG_MAP=CLIENT:SASL_PLAINTEXT KAFKA_CFG_LISTENERS=CLIENT://:9092 +own",
		"KAFKA_MAP=in:plaintext,out:sasl_plaintext KAFKA_ADVERTISED_LISTENERS=in://a:1,out://a:2 +own",
		"KAFKA_MAP=PLAINTEXT:SASL_PLAINTEXT",
		"KAFKA_CFG_MAP=CLIENT:SASL_PLAINTEXT KAFKA_CLIENT_LISTENER_NAME=CLIENT",
		"KAFKA_MAP=A:SASL_PLAINTEXT KAFKA_LISTENERS=A://a:1 BALSA_MAP=A:PLAINTEXT",
		"KAFKA_CFG_MAP=A:SASL_PLAINTEXT KAFKA_MAP=A:PLAINTEXT KAFKA_LISTENERS=A://a:1",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://a:1 BALSA_LISTENERS=SASL_PLAINTEXT://a:1,PLAINTEXT://a:2",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://a:1,PLAINTEXT://a:2 BALSA_LISTENERS=SASL_PLAINTEXT://a:2,PLAINTEXT://a:1",
		"KAFKA_CLIENT_USERS=ann",
		"ALLOW_PLAINTEXT_LISTENER=no",

		"KAFKA_LISTENERS=SSL://:9092 +own",
		"KAFKA_LISTENERS=SASL_SSL://:9092 BALSA_SASL_MECHANISMS=PLAIN +own",
		"KAFKA_SSL_KEYSTORE_FILENAME=kafka.jks",

		"KAFKA_TLS_CLIENT_AUTH=required KAFKA_CFG_LISTENERS=SSL://a:1 +tls",
		"KAFKA_TLS_OUT_CLIENT_AUTH=required KAFKA_CFG_LISTENERS=OUT://a:1 KAFKA_CFG_MAP=OUT:SASL_SSL +tls",
		"KAFKA_CFG_LISTENERS=SSL://a:1 +tls",
		"KAFKA_TLS_CLIENT_AUTH=required KAFKA_CFG_SSL_CLIENT_AUTH=none KAFKA_CFG_LISTENERS=SSL://a:1 +tls",
		"KAFKA_SSL_CLIENT_AUTH=required KAFKA_LISTENERS=SSL://a:1 BALSA_TLS_CLIENT_AUTH=none +tls",
		"KAFKA_SSL_CLIENT_AUTH=true KAFKA_LISTENERS=SSL://a:1 +own +tls",
		"KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH=required KAFKA_LISTENERS=SSL://a:1 +own BALSA_SECURE=true",

		"KAFKA_AUTHORIZER_CLASS_NAME=StandardAuthorizer KAFKA_LISTENERS=SASL_PLAINTEXT://a:1",
		"KAFKA_SASL_OAUTHBEARER_EXPECTED_AUDIENCE=a KAFKA_LISTENERS=SASL_PLAINTEXT://a:1 BALSA_OAUTH_JWKS=keys",
		"KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL +peers",
		"KAFKA_CONTROLLER_LISTENER_NAMES=C KAFKA_MAP=C:SASL_SSL +peers",

		"RABBITMQ_DEFAULT_PASS=secret +amqp",
		"RABBITMQ_PASSWORD_FILE=/run/secret BALSA_AMQP_MANAGEMENT_LISTEN=:15672",
		"RABBITMQ_SSL_CERTFILE=c +amqp",
		"RABBITMQ_SSL_FAIL_IF_NO_PEER_CERT=true +amqp +tls",
		"ENFORCE_IAM=1 +sqs",
		"LOCALSTACK_USE_SSL=true +sqs",
	} {
		variables := expand(environ)
		name, _, _ := strings.Cut(variables[0], "=")
		if s := inImage(variables...); s.err == nil || !strings.Contains(s.err.Error(), name+" asks for") {
			t.Errorf("%s: %v", environ, s.err)
		}
	}
}

func TestVariablesWhoseDemandsAreMet(t *testing.T) {
	const usualMap = "KAFKA_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"
	for _, environ := range []string{
		usualMap,
		usualMap + " KAFKA_LISTENERS=PLAINTEXT://a:1",
		usualMap + " KAFKA_LISTENERS=PLAINTEXT://a:1 KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT +own +peers",
		"KAFKA_CFG_LISTENERS=PLAINTEXT://a:1 KAFKA_CLIENT_USERS=ann KAFKA_TLS_CLIENT_AUTH=required",
		"KAFKA_CFG_LISTENERS=PLAINTEXT://a:1 ALLOW_PLAINTEXT_LISTENER=yes",
		"KAFKA_LISTENERS=PLAINTEXT://a:1,C://:2 KAFKA_CONTROLLER_LISTENER_NAMES=C " +
			"KAFKA_MAP=C:SASL_PLAINTEXT KAFKA_LISTENER_NAME_C_SASL_ENABLED_MECHANISMS=PLAIN",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://a:1,PLAINTEXT://localhost:9092",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://a:1 BALSA_LISTENERS=SASL_PLAINTEXT://a:1,PLAINTEXT://localhost:9092",
		"KAFKA_LISTENERS=SASL_SSL://:9092 KAFKA_AUTHORIZER_CLASS_NAME=a BALSA_SECURE=true +own",
		"KAFKA_LISTENERS=SSL://a:1 +tls",
		"KAFKA_CFG_LISTENERS=SSL://a:1 KAFKA_TLS_CLIENT_AUTH=none +tls",
		"KAFKA_CFG_LISTENERS=SSL://a:1 BALSA_TLS_CLIENT_AUTH=none +tls",
		"KAFKA_CFG_LISTENERS=SSL://a:1 KAFKA_TLS_CLIENT_AUTH=required +mtls",
		"RABBITMQ_DEFAULT_USER=guest RABBITMQ_DEFAULT_PASS=guest +amqp",
		"RABBITMQ_DEFAULT_PASS=secret BALSA_SECURE=true +amqp",
		"RABBITMQ_DEFAULT_PASS=secret ENFORCE_IAM=1",
		"ENFORCE_IAM=0 +sqs",
	} {
		if s := inImage(expand(environ)...); s.err != nil {
			t.Errorf("%s: %v", environ, s.err)
		}
	}
}

func TestOneRefusalNamesAllVariables(t *testing.T) {
	for _, environ := range []string{
		"KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a:1,1@b:1 KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR=3 " +
			"KAFKA_CFG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=3",
		"RABBITMQ_DEFAULT_USER=ann RABBITMQ_DEFAULT_PASS=secret RABBITMQ_SSL_CERTFILE=c KAFKA_CLIENT_USERS=ann",
	} {
		s := inImage(expand(environ + " +amqp")...)
		for _, variable := range expand(environ) {
			if name, _, _ := strings.Cut(variable, "="); s.err == nil || strings.Count(s.err.Error(), name) != 1 {
				t.Errorf("want %s once in: %v", name, s.err)
			}
		}
	}
}
