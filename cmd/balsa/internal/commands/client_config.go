package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
)

// clientConfigCmd prints the settings of a client library.
type clientConfigCmd struct {
	connect.Connection
	Client string `arg:"" enum:"java,librdkafka,python,node,go,ca" help:"java (also Kafka's own tools), librdkafka (also kcat), python (confluent-kafka), node (kafkajs) or go (franz-go); ca prints only the CA certificate."`
}

// Help is shown below the flags.
func (c *clientConfigCmd) Help() string {
	return `The settings contain the password, and are tried before they are printed.
They also contain the cluster's CA certificate, except those for librdkafka, which name a file.
  balsa client-config java --as alice > client.properties
  kafka-topics.sh --bootstrap-server localhost:9092 --command-config client.properties --list
  balsa client-config librdkafka --as alice > kcat.conf && kcat -F kcat.conf -L
In the container image, that file is balsa-ca.pem in the client's working directory:
  docker exec balsa balsa client-config ca > balsa-ca.pem`
}

// Run tries the connection, and prints how another client makes the same.
func (c *clientConfigCmd) Run(ctx context.Context, std *cli.Streams) error {
	id, err := c.Identity()
	if err != nil {
		return err
	}
	client, err := c.DialUser(ctx, id)
	if err != nil {
		return err
	}
	client.Close()
	s := clientSettings{Identity: id}
	if s.brokers, err = connect.Addresses(id.Brokers); err != nil {
		return err
	}
	if err := s.readCertificates(c); err != nil {
		return err
	}
	if c.Client == "ca" && s.ca == "" {
		return cli.Failf("clients need none without TLS, or if the system trusts the brokers' certificates",
			"this connection uses no CA certificate of its own")
	}
	for _, setting := range s.properties() {
		if c.Client == "librdkafka" && !fitsLibrdkafka(setting[1]) {
			return cli.Failf("change it, or set it in the program: `balsa client-config python` shows how",
				"a file for librdkafka cannot have this %s: it has a control character, or a space at its start or end", setting[0])
		}
	}
	_, err = fmt.Fprint(cli.Verbatim(std.Out), s.text(c.Client))
	return err
}

// clientSettings are the settings for a connection to the cluster. Every client needs them, but
// each has its own names for them.
type clientSettings struct {
	*connect.Identity
	brokers           []string
	ca, caFile        string // the same certificate; empty: the system's authorities
	certFile, keyFile string
}

// exportedCA is the file to which the user of a container writes the output of `client-config ca`.
const exportedCA = "balsa-ca.pem"

func (s *clientSettings) readCertificates(c *clientConfigCmd) error {
	p, err := c.ProfileInUse()
	if err != nil {
		return err
	}
	p = cmp.Or(p, &connect.Profile{})
	s.ca = embeddable(p.CA)
	if c.CAFile != "" {
		text, err := cli.ReadTextFile(c.CAFile)
		if err != nil {
			return err
		}
		s.ca = embeddable(string(text))
	}
	s.certFile = cmp.Or(c.CertFile, p.File(p.CertFile))
	s.keyFile = cmp.Or(c.KeyFile, p.File(p.KeyFile), s.certFile)
	if s.ca != "" && c.Client == "librdkafka" { // takes only a file
		s.caFile = c.CAFile
		if daemon.InImage(os.Environ()) { // the client runs outside, and cannot read the container's files
			s.caFile = exportedCA
		}
		if s.caFile == "" {
			s.caFile, err = p.WriteCA()
			return err
		}
	}
	return nil
}

func (s *clientSettings) protocol() string {
	name := "PLAINTEXT"
	if s.TLS != nil {
		name = "SSL"
	}
	if s.Mechanism != "" {
		return "SASL_" + name
	}
	return name
}

func (s *clientSettings) text(client string) string {
	switch client {
	case "ca":
		return strings.TrimSpace(s.ca) + "\n"
	case "java":
		return s.java()
	case "librdkafka":
		return s.librdkafka()
	case "python":
		return s.python()
	case "node":
		return s.node()
	}
	return s.golang()
}

// java writes a properties file. The file takes a backslash for an escape, and so does the string
// with the password in it.
func (s *clientSettings) java() string {
	var b strings.Builder
	property := func(name, value string) {
		fmt.Fprintf(&b, "%s=%s\n", name, propertyValue(value))
	}
	property("bootstrap.servers", strings.Join(s.brokers, ","))
	property("security.protocol", s.protocol())
	if s.ca != "" {
		property("ssl.truststore.type", "PEM")
		property("ssl.truststore.certificates", s.ca)
	}
	if s.certFile != "" {
		property("ssl.keystore.type", "PEM")
		property("ssl.keystore.location", s.certFile)
	}
	switch s.Mechanism {
	case "":
	case connect.OAuthBearer:
		property("sasl.mechanism", s.Mechanism)
		b.WriteString("# Name the server that issues the tokens:\n# sasl.oauthbearer.token.endpoint.url=https://...\n")
	default:
		module := "scram.Scram"
		if s.Mechanism == connect.Plain {
			module = "plain.Plain"
		}
		property("sasl.mechanism", s.Mechanism)
		property("sasl.jaas.config", fmt.Sprintf(`org.apache.kafka.common.security.%sLoginModule required username=%s password=%s;`,
			module, jaasString(s.User), jaasString(s.Password)))
	}
	return b.String()
}

// properties returns the settings of librdkafka.
func (s *clientSettings) properties() [][2]string {
	list := [][2]string{{"bootstrap.servers", strings.Join(s.brokers, ",")}, {"security.protocol", s.protocol()}}
	for _, property := range [][2]string{
		{"ssl.ca.location", s.caFile}, {"ssl.certificate.location", s.certFile}, {"ssl.key.location", s.keyFile}, {"sasl.mechanism", s.Mechanism},
	} {
		if property[1] != "" {
			list = append(list, property)
		}
	}
	if s.Mechanism != "" && s.Mechanism != connect.OAuthBearer {
		list = append(list, [2]string{"sasl.username", s.User}, [2]string{"sasl.password", s.Password})
	}
	return list
}

func (s *clientSettings) librdkafka() string {
	var b strings.Builder
	if s.caFile == exportedCA {
		b.WriteString("# Save the output of `balsa client-config ca` as " + exportedCA + ".\n")
	}
	for _, property := range s.properties() {
		fmt.Fprintf(&b, "%s=%s\n", property[0], property[1])
	}
	return b.String()
}

func (s *clientSettings) python() string {
	var b strings.Builder
	b.WriteString("from confluent_kafka import Producer\n\nconfig = {\n")
	for _, property := range s.properties() {
		fmt.Fprintf(&b, "    %q: %s,\n", property[0], strconv.Quote(property[1]))
	}
	if s.ca != "" {
		fmt.Fprintf(&b, "    \"ssl.ca.pem\": \"\"\"%s\"\"\",\n", strings.TrimSpace(s.ca))
	}
	b.WriteString("}\nproducer = Producer(config)\n")
	return b.String()
}

func (s *clientSettings) node() string {
	var b strings.Builder
	b.WriteString("const { Kafka } = require('kafkajs');\n")
	if s.certFile != "" {
		b.WriteString("const fs = require('fs');\n")
	}
	fmt.Fprintf(&b, "\nconst kafka = new Kafka({\n  brokers: [%s],\n", quotedList(s.brokers))
	switch {
	case s.TLS != nil && s.ca == "" && s.certFile == "":
		b.WriteString("  ssl: true,\n")
	case s.TLS != nil:
		b.WriteString("  ssl: {\n")
		if s.ca != "" {
			fmt.Fprintf(&b, "    ca: [`%s`],\n", strings.TrimSpace(s.ca))
		}
		if s.certFile != "" {
			fmt.Fprintf(&b, "    cert: fs.readFileSync(%s),\n    key: fs.readFileSync(%s),\n", javaScriptString(s.certFile), javaScriptString(s.keyFile))
		}
		b.WriteString("  },\n")
	}
	switch s.Mechanism {
	case "":
	case connect.OAuthBearer:
		fmt.Fprintf(&b, "  sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: %s }) },\n", javaScriptString(s.Password))
	default:
		fmt.Fprintf(&b, "  sasl: { mechanism: '%s', username: %s, password: %s },\n",
			strings.ToLower(s.Mechanism), javaScriptString(s.User), javaScriptString(s.Password))
	}
	b.WriteString("});\n") // without the semicolon, a bracket on the next line would be a call
	return b.String()
}

func quotedList(values []string) string {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = strconv.Quote(value)
	}
	return strings.Join(quoted, ", ")
}
