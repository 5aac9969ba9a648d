package console_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// startWithDeadLetterQueue declares a queue and its dead-letter queue as a client of AMQP does. Both
// get a message.
func startWithDeadLetterQueue(t *testing.T) (b *browser, paid, failed routing.Name) {
	b = start(t, nil)
	paid = routing.Name{VHost: routing.DefaultVHost, Name: "Order:Paid" + markup}
	failed = paid.Sibling("Order:Failed")
	route := amqp.Table{}.With(routing.ArgDeadLetterExchange, "").With("x-dead-letter-routing-key", failed.Name)
	b.declare(&routing.Queue{Name: failed}, &routing.Queue{Name: paid, Arguments: route})
	for _, topic := range []string{paid.Topic(), failed.Topic()} {
		if err := b.cluster.Queues.Subscribe(t.Context(), topic, topic); err != nil {
			t.Fatal(err)
		}
		b.produce(topic, &kgo.Record{Value: []byte("x")})
	}
	return b, paid, failed
}

// notProse matches tags, and the code that people paste.
var notProse = regexp.MustCompile(`<code>.*?</code>|<[^>]*>`)

func TestPagesShowTheNamesOfAMQP(t *testing.T) {
	b, paid, _ := startWithDeadLetterQueue(t)
	topic, find := paid.Topic(), "find="+url.QueryEscape("order:paid")
	for _, path := range []string{
		"/", "/topics", "/topics?" + find, "/groups?" + find, "/cluster/partitions?node=1&" + find, "/queues",
		"/topics/" + topic, "/topics/" + topic + "/groups", "/topics/" + topic + "/delete",
		"/topics/" + topic + "/produce", "/groups?name=" + topic, "/groups/delete?name=" + topic,
		"/groups/reset?to=oldest&name=" + topic, "/queues/" + topic + "/delete", "/queues/" + topic + "/purge",
		"/queues/" + topic + "/limits", "/queues/" + topic + "/settings",
	} {
		page := b.get(path)
		text := html.UnescapeString(notProse.ReplaceAllString(page, ""))
		if !strings.Contains(text, paid.Name) || strings.Contains(text, "---") || strings.Contains(page, markup) {
			t.Errorf("%s lacks the name, or has a hash or markup:\n%s", path, text)
		}
	}
	b.expectTexts("/topics/"+topic, "<code>"+topic+"</code>")

	const forged = "<bdi data-topic>a--b</bdi>"
	b.produce(topic, &kgo.Record{Value: []byte(topic + forged)})
	b.expectTexts("/queues/"+topic, topic+html.EscapeString(forged))
}

func TestDeadLetterQueueNeedsNoWorker(t *testing.T) {
	b, paid, failed := startWithDeadLetterQueue(t)
	const alarm = `<span class="bad">0</span>`
	b.expectTexts("/queues/"+paid.Topic()+"/activity", alarm, "<dt>Trend</dt>")
	b.expectTexts("/queues/"+failed.Topic()+"/activity", "!"+alarm)
}

func TestHolderHasNoMemberID(t *testing.T) {
	b := start(t, nil)
	b.post("/new/queue", formOf(t, "name=jobs&partitions=1"))
	b.produce("jobs", &kgo.Record{Value: []byte("x")})
	if got, err := b.cluster.Queues.Receive(t.Context(), "jobs", queue.ReceiveOptions{}); len(got) != 1 {
		t.Fatal(got, err)
	}
	holder := regexp.MustCompile(`Holder</dt><dd[^>]*>([^<]*)<`).FindStringSubmatch(b.get("/queues/jobs?open=0-0"))
	if holder == nil || strings.Contains(holder[1], "(") {
		t.Errorf("the holder is %q", holder)
	}
}
