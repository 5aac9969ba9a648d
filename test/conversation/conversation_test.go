//go:build e2e

package conversation

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/fixture"
	"balsa/test/harness"
)

var record = flag.String("record", "", "host:port of an Apache Kafka to record the answers of")

// recordPause is how long Kafka may take until its answers show a change.
const recordPause = 150 * time.Millisecond

// conversation runs against a node of its own. testdata has Apache Kafka's answers in a file with
// its name.
type conversation struct {
	name      string
	exchanges []Exchange
	known     knownDifferences
	start     func(*testing.T) string // starts the node and returns its address; nil: startNode
}

func conversations() []conversation {
	return []conversation{
		{name: "administration", exchanges: Exchanges(), known: knownDifferences{exchanges: differences()}},
		{name: "produce", exchanges: produceExchanges(), known: produceDifferences()},
		{name: "fetch", exchanges: fetchExchanges(), known: fetchDifferences()},
		{name: "positions", exchanges: positionExchanges(), known: positionDifferences()},
		{name: "offsets", exchanges: offsetExchanges(), known: offsetDifferences()},
		{name: "transactions", exchanges: transactionExchanges(), known: transactionDifferences()},
		{name: "groups", exchanges: groupExchanges(), known: groupDifferences()},
		{
			name: "consumer-groups", exchanges: consumerGroupExchanges(),
			known: knownDifferences{exchanges: map[string]difference{
				"ConsumerGroupDescribe v1: two: empty": {emptyWhy, `"AssignmentEpoch"`},
			}},
		},
		{name: "records", exchanges: recordExchanges(), known: recordDifferences()},
		{name: "streams-groups", exchanges: streamsGroupExchanges(), known: streamsGroupDifferences()},
		{
			name: "authentication", exchanges: authenticationExchanges(), known: authenticationDifferences(),
			start: startAuthenticating,
		},
		{
			name: "security", exchanges: securityExchanges(), known: knownDifferences{exchanges: securityDifferences()},
			start: startAuthorizing,
		},
	}
}

// TestConversation compares balsa's answers with Kafka's.
func TestConversation(t *testing.T) {
	for _, c := range conversations() {
		t.Run(c.name, func(t *testing.T) {
			recorded := "testdata/kafka-4.4.0-" + c.name + ".txt"
			if *record != "" {
				c.record(t, recorded)
				return
			}
			t.Parallel()
			c.compare(t, recorded)
		})
	}
}

func (c conversation) record(t *testing.T, file string) {
	if c.start == nil {
		prepareCoordinators(t)
	}
	answers, err := Play(*record, c.exchanges, recordPause)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(transcript(c.compared(), answers)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// prepareCoordinators makes Kafka create its topics for offsets and transactions, and reserve
// producer ids. That takes some seconds.
func prepareCoordinators(t *testing.T) {
	var missing bool
	var exchanges []Exchange
	for kind := range int8(2) {
		find := exchange("find a coordinator", 3, kmsg.NewPtrFindCoordinatorRequest(),
			func(r *kmsg.FindCoordinatorRequest) {
				r.CoordinatorKey, r.CoordinatorType = "x", kind
			})
		exchanges = append(exchanges, keep(find, func(r *kmsg.FindCoordinatorResponse) {
			missing = missing || r.ErrorCode != 0
		}))
	}
	exchanges = append(exchanges, initProducer("have ids of producers", 4, nil, nil))
	if _, err := Play(*record, exchanges, 0); err != nil {
		t.Fatal(err)
	}
	if missing {
		time.Sleep(10 * time.Second)
	}
}

func (c conversation) compare(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := split(string(text))
	start := startNode
	if c.start != nil {
		start = c.start
	}
	answers, err := Play(start(t), c.exchanges, 0)
	if err != nil {
		t.Fatal(err)
	}
	exchanges := c.compared()
	got := split(transcript(exchanges, answers))
	if len(got) != len(want) || len(got) != len(exchanges) {
		t.Fatalf("%d answers to %d exchanges, %d recorded", len(got), len(exchanges), len(want))
	}
	for i, exchange := range exchanges {
		name := title(exchange)
		kafka, balsa := c.mask(want[i]), c.mask(got[i])
		d, differs := c.known.exchanges[name]
		if differs && kafka == balsa {
			t.Errorf("%s is the same as Kafka's; it should not be because: %s", name, d.why)
		}
		if differs && d.lines == "" {
			continue
		}
		if differs {
			kafka, balsa = without(kafka, d.lines), without(balsa, d.lines)
		}
		if kafka != balsa {
			t.Errorf("%s\n%s", name, diff(kafka, balsa))
		}
	}
}

func (c conversation) compared() []Exchange {
	return slices.DeleteFunc(slices.Clone(c.exchanges), func(t Exchange) bool { return t.Setup })
}

// TestDifferencesAreExchanges checks that every explained difference belongs to an existing
// exchange.
func TestDifferencesAreExchanges(t *testing.T) {
	for _, c := range conversations() {
		names := map[string]bool{}
		for _, exchange := range c.exchanges {
			names[title(exchange)] = true
		}
		for name := range c.known.exchanges {
			if !names[name] {
				t.Errorf("%s: no exchange is called %q", c.name, name)
			}
		}
	}
}

func title(t Exchange) string {
	return fmt.Sprintf("%s v%d: %s", strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T", t.Request), "*kmsg."), "Request"), t.Version, t.Name)
}

const separator = "\n=== "

func transcript(exchanges []Exchange, answers []string) string {
	var b strings.Builder
	b.WriteString("The answers of Apache Kafka 4.4.0 to the conversation; see play.go.\n")
	for i, a := range answers {
		fmt.Fprintf(&b, "%s%s\n%s", separator, title(exchanges[i]), a)
	}
	return b.String()
}

func split(text string) []string { return strings.Split(text, separator)[1:] }

// without leaves out the lines that match a pattern.
func without(text, pattern string) string {
	leave := regexp.MustCompile(pattern)
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), leave.MatchString), "\n")
}

// diff shows the lines that only one of two texts has.
func diff(kafka, balsa string) string {
	var b strings.Builder
	for _, side := range []struct{ name, text, other string }{{"Kafka", kafka, balsa}, {"balsa", balsa, kafka}} {
		other := strings.Split(side.other, "\n")
		for line := range strings.SplitSeq(side.text, "\n") {
			if !slices.Contains(other, line) {
				fmt.Fprintf(&b, "%s: %s\n", side.name, line)
			}
		}
	}
	return b.String()
}

// masks match values that change from run to run: ids, epochs and times.
var masks = []struct {
	pattern *regexp.Regexp
	by      string
}{
	{regexp.MustCompile(`"TopicID":\[[0-9,]*\]`), `"TopicID":[...]`},
	{regexp.MustCompile(`"(FinalizedFeaturesEpoch|LeaderEpoch|SessionID|ProducerID|CoordinatorEpoch|StartTimestamp)":([1-9][0-9]*|0)\b`), `"$1":...`},
	{regexp.MustCompile(`"SASLAuthBytes":"cj1[^"]*"`), `"SASLAuthBytes":"r=..."`}, // nonce and salt of SCRAM
	{regexp.MustCompile(`"MemberID":"[\w-]{22}"`), `"MemberID":"conversation-UUID"`},
	{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UUID"},
}

func (c conversation) mask(text string) string {
	for _, m := range masks {
		text = m.pattern.ReplaceAllString(text, m.by)
	}
	for pattern := range c.known.everywhere {
		text = regexp.MustCompile(pattern).ReplaceAllString(text, "")
	}
	return text
}

var balsa string // built by TestMain

func TestMain(m *testing.M) { fixture.Main(m, &balsa) }

func startNode(t *testing.T) string { return startWith(t) }

// startAuthorizing starts a node with an authorizer that allows everything.
func startAuthorizing(t *testing.T) string {
	return startWith(t, "--authorize", "--super-users", "User:ANONYMOUS")
}

func startWith(t *testing.T, flags ...string) string {
	t.Helper()
	flags = append([]string{"--log-level", "warn", "--auto-create-topics=false"}, flags...)
	return fixture.Start(t, harness.Options{Binary: balsa, Dir: t.TempDir(), Nodes: 1, Flags: flags}).Nodes[0].Address
}
