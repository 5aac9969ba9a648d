package daemon

import (
	"slices"
	"strings"

	"balsa/server/config"
)

// otherDemand returns the protection for which a variable of RabbitMQ, LocalStack or Bitnami's scripts
// asks. A variable of RabbitMQ or LocalStack matters only if the node serves that product's clients.
func otherDemand(name, value string) (p protection, ok bool) {
	isOn := slices.Contains([]string{"1", "true", "yes"}, strings.ToLower(value))
	if rest, isRabbitMQ := strings.CutPrefix(name, "RABBITMQ_"); isRabbitMQ {
		return rabbitMQDemand(rest, value, isOn)
	}
	sqs := func(c *config.Config) string { return c.SQSListen }
	switch strings.TrimPrefix(name, "LOCALSTACK_") {
	case "ENFORCE_IAM":
		return authorization().ifServed(sqs), isOn
	case "USE_SSL":
		return encryption().onFrontEnds().ifServed(sqs), isOn
	case "CUSTOM_SSL_CERT_PATH":
		return encryption().onFrontEnds().ifServed(sqs), true
	case "ALLOW_PLAINTEXT_LISTENER":
		p := logins()
		p.has = func(l *config.Listener) bool { return l.TLS() || l.SASL() }
		return p.on(func(l *config.Listener) bool { return !l.IsLoopback() }), !isOn
	}
	return protection{}, false
}

// rabbitMQDemand is otherDemand for a name without RABBITMQ_, of the official image or of Bitnami's.
func rabbitMQDemand(name, value string, isOn bool) (p protection, ok bool) {
	served := func(c *config.Config) string { return c.AMQPListen + c.AMQPManagementListen }
	rest, ofManagement := strings.CutPrefix(name, "MANAGEMENT_")
	if ofManagement {
		served = func(c *config.Config) string { return c.AMQPManagementListen }
	}
	switch strings.TrimSuffix(rest, "_FILE") {
	case "DEFAULT_USER", "DEFAULT_PASS", "USERNAME", "PASSWORD": // everybody knows RabbitMQ's default
		return frontEndLogins().ifServed(served), value != "guest"
	case "SECURE_PASSWORD", "ENABLE_LDAP":
		return frontEndLogins().ifServed(served), isOn
	case "SSL_CERTFILE", "SSL_KEYFILE", "SSL_CACERTFILE", "SSL_CERT", "SSL_KEY", "SSL_CACERT", "NODE_SSL_PORT_NUMBER":
		return encryption().onFrontEnds().ifServed(served), true
	case "SSL_FAIL_IF_NO_PEER_CERT":
		if ofManagement {
			never := func(*config.Config) bool { return false }
			p := protection{"client certificates for HTTP", "unset BALSA_AMQP_MANAGEMENT_LISTEN", never}
			return p.ifServed(served), isOn
		}
		return clientCertificates().onFrontEnds().ifServed(func(c *config.Config) string { return c.AMQPListen }), isOn
	}
	return protection{}, false
}
