//go:build compose

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"balsa/test/harness"
)

const console = "http://localhost:9292"

func TestComposeInPlaceOfKafka(t *testing.T) {
	p := up(t, "../compose-kafka.yaml")
	checkPage(t, console+"/topics", "customers")
	p.fromHost("kafka", "localhost:9092")
	p.fromContainer("kafka", "kafka:19092")
	p.checkRecords("kafka", 6)
	checkPage(t, "http://localhost:8081/schemas/types", "PROTOBUF")
	p.stop()
}

func TestComposeInPlaceOfRabbitMQ(t *testing.T) {
	p := up(t, "../compose-rabbitmq.yaml")
	checkPage(t, console+"/queues", "invoices")
	checkPage(t, "http://guest:guest@localhost:15672/api/queues", "invoices")
	p.fromHost("amqp", "localhost")
	p.fromContainer("amqp", "rabbitmq")
	p.balsa("rabbitmq", "queue describe invoices")
	p.stop()
}

func TestComposeInPlaceOfSQS(t *testing.T) {
	p := up(t, "../compose-sqs.yaml")
	checkPage(t, console+"/queues", "orders.fifo")
	p.fromHost("sqs", "localhost:9324")
	p.fromContainer("sqs", "sqs:9324")
	p.balsa("sqs", "queue describe jobs")
	p.stop()
}

func TestComposeOfThreeNodes(t *testing.T) {
	p := up(t, "../compose.yaml")
	p.balsa("balsa-1", "cluster status --nodes 3 --wait 1m")
	p.balsa("balsa-2", "topic create orders --partitions 3")
	checkPage(t, console+"/topics", "orders")
	p.fromHost("kafka", "localhost:9092")
	p.fromContainer("kafka", "balsa-1:19092")
	for _, service := range []string{"balsa-1", "balsa-2", "balsa-3"} {
		p.balsa(service, "cluster status --wait 1m")
		p.checkRecords(service, 6)
	}
	p.stop()
}

// checkRecords reads the topic orders with the command in a service's container.
func (p *project) checkRecords(service string, want int) {
	p.t.Helper()
	if got := len(strings.Fields(p.balsa(service, "consume orders --exit"))); got != want {
		p.t.Errorf("%s reads %d records, want %d", service, got, want)
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	ports, err := harness.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(ports[0])
}

const orders = "BALSA_TOPICS: orders --partitions 3"

// Each case has the keys of a service, and the address that other containers use, if any. PORT is a
// port of the host.
func TestComposeWithOtherSettings(t *testing.T) {
	const published = "ports: ['127.0.0.1:PORT:9092'], "
	for name, test := range map[string]struct{ keys, inNetwork string }{
		"no address": {"environment: {" + orders + "}", "kafka:9092"},
		"another user and a read-only root": {
			"user: '1234:1234', read_only: true, cap_drop: [ALL], environment: {" + orders + "}", "kafka:9092",
		},
		"flags": {
			"init: true, environment: {" + orders + "}, " +
				"command: 'server --listen :1234 --advertise kafka:1234 --admin-listen localhost:8080'", "kafka:1234",
		},
		"Bitnami": {
			published + "environment: {KAFKA_CFG_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:PORT', " +
				orders + "}", "",
		},
		"wurstmeister": {
			published + "environment: {KAFKA_ADVERTISED_HOST_NAME: 127.0.0.1, KAFKA_ADVERTISED_PORT: PORT, " +
				orders + "}", "",
		},
		"Confluent": {
			published + "environment: {KAFKA_LISTENERS: 'IN://kafka:29092,OUT://0.0.0.0:9092', " +
				"KAFKA_ADVERTISED_LISTENERS: 'IN://kafka:29092,OUT://localhost:PORT', " +
				"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'IN:PLAINTEXT,OUT:PLAINTEXT', " + orders + "}", "kafka:29092",
		},
	} {
		t.Run(name, func(t *testing.T) {
			port, records := freePort(t), 0
			p := upWith(t, strings.NewReplacer(":PORT", ":"+port, " PORT", " "+port).Replace(test.keys))
			if strings.HasPrefix(test.keys, published) {
				p.fromHost("kafka", "localhost:"+port)
				records += 3
			}
			if test.inNetwork != "" {
				p.fromContainer("kafka", test.inNetwork)
				records += 3
			}
			p.checkRecords("kafka", records)
			p.stop()
		})
	}
}

func TestComposeWithoutAnAddressServesHostAndContainers(t *testing.T) {
	p := upWith(t, "ports: ['127.0.0.1:9092:9092'], environment: {"+orders+"}")
	p.fromHost("kafka", "localhost:9092")
	p.fromContainer("kafka", "kafka:9092")
	p.checkRecords("kafka", 6)
	p.stop()
}

func TestComposeWithAClientOutsideASecureNode(t *testing.T) {
	port := freePort(t)
	p := upWith(t, fmt.Sprintf("ports: ['127.0.0.1:%s:9092'], "+
		"environment: {BALSA_SECURE: 'true', BALSA_ADVERTISE: 'localhost:%[1]s', %s}", port, orders))
	dir := t.TempDir()
	for file, client := range map[string]string{"kcat.conf": "librdkafka", "balsa-ca.pem": "ca"} {
		text := p.balsa("kafka", "client-config "+client)
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.fromHost("kafka", "", filepath.Join(dir, "kcat.conf"))
	p.checkRecords("kafka", 3)
}

// The data directory is outside the image's volume, so `docker commit` puts it into a layer.
func TestComposeWithDataInTheImage(t *testing.T) {
	const keys = "environment: {BALSA_DATA_DIR: /tmp/data}"
	p := upWith(t, keys)
	p.balsa("kafka", "topic create orders --partitions 3")
	p.balsa("kafka", "topic create many --partitions 16")
	p.fromContainer("kafka", "kafka:9092")
	p.balsa("kafka", "bench produce --topic many --records 2000 --rate 2000") // so that there is a journal
	p.compose("kill")
	prepared := prefix + "prepared"
	docker(t, "commit", p.compose("ps", "--all", "--quiet"), prepared)
	t.Cleanup(func() { docker(t, "rmi", prepared) })
	file := composeFile(t, keys)
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.ReplaceAll(string(text), balsaImage, prepared)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p = up(t, file)
	p.checkRecords("kafka", 3)
	p.balsa("kafka", "topic delete orders many --yes")
	p.stop()
}
