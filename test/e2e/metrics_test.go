//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/test/fixture"
	"balsa/test/harness"
)

// metrics returns the metrics at some admin ports by name and labels, as name{label=value,...}. It
// adds up the values of several brokers, as queries do.
func metrics(t *testing.T, addresses ...string) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	for _, address := range addresses {
		r, err := http.NewRequestWithContext(within(t), http.MethodGet, "http://"+address+"/metrics", nil)
		must(t, err)
		resp, err := http.DefaultClient.Do(r)
		must(t, err)
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("a scrape has status %s", resp.Status)
		}
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(resp.Body)
		must(t, err)
		for name, family := range families {
			for _, m := range family.GetMetric() {
				sums[name+labels(m)] += m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return sums
}

func labels(m *dto.Metric) string {
	var pairs []string
	for _, l := range m.GetLabel() {
		pairs = append(pairs, l.GetName()+"="+l.GetValue())
	}
	slices.Sort(pairs)
	return "{" + strings.Join(pairs, ",") + "}"
}

// The metrics of all nodes together agree with the requests of the clients.
func TestMetricsAgreeWithClients(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(c *config.Config) { c.AdminListen, c.SQSListen = "127.0.0.1:0", "127.0.0.1:0" })
	const partitions, records, size = 6, 60, 1000
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers[0].Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer cl.Close()
	adm := kadm.NewClient(cl)
	_, err = adm.CreateTopic(within(t), partitions, 2, nil, "t")
	must(t, err)
	offsets := kadm.Offsets{}
	for i := range records {
		r := &kgo.Record{Topic: "t", Partition: int32(i % partitions), Value: []byte(strings.Repeat("x", size))}
		must(t, cl.ProduceSync(within(t), r).FirstErr())
	}
	for p := range int32(partitions) {
		offsets.AddOffset("t", p, int64(p), -1) // of ten records in each partition
	}
	must(t, adm.CommitAllOffsets(within(t), "readers", offsets))

	ask := func(action, body string) {
		if status, answer := askSQS(t, brokers[1].SQSAddr(), accessKey{}, action, body); status != http.StatusOK {
			t.Fatalf("%s: %v", action, answer)
		}
	}
	ask("CreateQueue", `{"QueueName":"jobs"}`)
	ask("SendMessage", `{"QueueUrl":"jobs","MessageBody":"later","DelaySeconds":900}`)
	for i := range 5 {
		ask("SendMessage", fmt.Sprintf(`{"QueueUrl":"jobs","MessageBody":"%d"}`, i))
	}
	for range 2 {
		ask("ReceiveMessage", `{"QueueUrl":"jobs","WaitTimeSeconds":20,"MaxNumberOfMessages":1}`)
	}

	got := metrics(t, brokers[0].AdminAddr(), brokers[1].AdminAddr(), brokers[2].AdminAddr())
	for name, want := range map[string]float64{
		"balsa_group_lag_records{group=readers,topic=t}":                       records - (0 + 1 + 2 + 3 + 4 + 5),
		"balsa_group_partition_lag_records{group=readers,partition=2,topic=t}": records/partitions - 2,
		"balsa_queue_messages{group=jobs,state=in_flight,topic=jobs}":          2,
		"balsa_queue_messages{group=jobs,state=waiting,topic=jobs}":            3,
		"balsa_queue_messages{group=jobs,state=delayed,topic=jobs}":            1,
		"balsa_sqs_request_duration_seconds{action=SendMessage}":               6,
		"balsa_sqs_request_errors_total{action=SendMessage}":                   0,
		"balsa_partitions_leaderless{}":                                        0,
		"balsa_ready{}":                                                        3,
		"balsa_controller{}":                                                   1,
	} {
		if n, ok := got[name]; !ok || n != want {
			t.Errorf("%s is %v, want %v", name, n, want)
		}
	}
	// Leaders of new topics may move, and then a request is repeated.
	if n := got["balsa_request_duration_seconds{api=Produce}"]; n < records+6 || n > records+6+partitions {
		t.Errorf("%v requests to produce, want %d", n, records+6)
	}
	if n := got["balsa_request_received_bytes_total{api=Produce}"]; n < records*size || n > 2*records*size {
		t.Errorf("%v bytes were produced, want %d and some for the headers", n, records*size)
	}
	if age := time.Since(time.Unix(int64(got["balsa_queue_oldest_message_timestamp_seconds{group=jobs,topic=jobs}"]), 0)); age < 0 || age > time.Minute {
		t.Errorf("the oldest message is %v old", age)
	}
}

// A node that has lost the other nodes reports it, although it has not failed itself.
func TestLostMajorityShowsAtTheAdminPort(t *testing.T) {
	t.Parallel()
	ports, err := harness.FreePorts(3)
	must(t, err)
	address := func(id int32) string { return fmt.Sprintf("127.0.0.1:%d", ports[id-1]) }
	c := fixture.Start(t, harness.Options{Binary: balsa, Dir: t.TempDir(), Nodes: 3, Command: func(n *harness.Node) []string {
		return append(n.Argv, "--admin-listen", address(n.ID))
	}})
	const leaderless = "balsa_partitions_leaderless{}"
	if n := metrics(t, address(1))[leaderless]; n != 0 {
		t.Errorf("%v partitions have no leader in a healthy cluster", n)
	}
	must(t, c.Node(2).Kill())
	must(t, c.Node(3).Kill())
	eventually(t, "all partitions have lost their leaders", func() bool {
		return metrics(t, address(1))[leaderless] == metadata.CoordinatorShards
	})
	resp, err := http.Get("http://" + address(1) + "/readyz")
	must(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("/readyz has status %s", resp.Status)
	}
}
