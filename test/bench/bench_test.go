package main

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
)

// A peer that stops to answer must not stop the benchmark: its open records are counted.
func TestOpenRecordsAreCounted(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	var ready atomic.Bool
	cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		return nil, nil, ready.Load()
	})
	p := &peer{brokers: cluster.ListenAddrs(), replicas: 1}
	cl, err := p.client()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	p.adm = kadm.NewClient(cl)
	for name, l := range map[string]load{
		"fixed rate": (&settings{drainTimeout: time.Millisecond}).paced("fixed", 3, 1000, []int{10},
			20*time.Millisecond),
		"full speed": {
			Load: loadgen.Load{
				Partitions: 3, Sizes: []int{10}, Duration: 20 * time.Millisecond, DrainTimeout: time.Millisecond,
			},
			topic: "many", inFlight: 100,
		},
	} {
		t.Run(name, func(t *testing.T) {
			ready.Store(false)
			var s sample
			err := p.onTopic(t.Context(), l, func(cl *kgo.Client) (err error) {
				ready.Store(true)
				s, err = produce(t.Context(), p, cl, l)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			if s.records != 0 || s.open < int(l.Rate*l.Duration.Seconds()) || s.open == 0 || s.keptUp() {
				t.Errorf("%d served, %d open, kept up: %v", s.records, s.open, s.keptUp())
			}
			if s.p50 <= 0 {
				t.Error("open records have no age")
			}
		})
	}
}

func TestTable(t *testing.T) {
	var r results
	paced := func(rate, p50, p99, records, open int) sample { // p50 and p99 in ms
		return sample{
			elapsed: time.Second, wanted: rate, records: records, open: open,
			p50: float64(p50), p99: float64(p99),
		}
	}
	for pass, factor := range []int{1, 3, 2} { // the medians are those of the third pass
		r.pass = pass
		r.add("10,000/s over 1 partition", "balsa-3", paced(10000, 2*factor, 20*factor, 9990, 0))
		r.add("10,000/s over 1 partition", "kafka-3", paced(10000, 8*factor, 2500*factor, 1240, 8760))
	}
	r.add("100 B over 12 partitions", "balsa-3", sample{elapsed: time.Second, records: 80})
	r.add("100 B over 12 partitions", "kafka-3", sample{elapsed: time.Second, records: 100, cost: measure.Cost{Steal: 0.075}})
	r.add("only one", "kafka-3", sample{elapsed: time.Second, records: 100})
	var out strings.Builder
	r.print(&out, []string{"balsa-3", "kafka-3"})
	table, _, _ := strings.Cut(out.String(), "\n\n")
	want := `
| workload                  | balsa-3           | kafka-3                                  | balsa-3 ÷ kafka-3 | steal |
| ------------------------- | ----------------- | ---------------------------------------- | ----------------- | ----- |
| 10,000/s over 1 partition | 4.0 / 40, 9,990/s | 16 / 5,000, **only 1,240/s**, 8,760 open | 0.25 / 0.01       | 0.0 % |
| 100 B over 12 partitions  | 80/s              | 100/s                                    | 0.80              | 7.5 % |
| only one                  | –                 | 100/s                                    | –                 | 0.0 % |
`
	if table != strings.TrimSpace(want) {
		t.Errorf("got:\n%s\nwant:\n%s", table, want)
	}
}

func TestNumbers(t *testing.T) {
	if got, err := numbers("spreads", "5000x1,10000x12", 2); err != nil || len(got) != 2 || got[1][0] != 10000 || got[1][1] != 12 {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{"", "5000", "5000x", "5000x0", "1x2x3", "5000x12,", "ax1", "99999999999x1"} {
		if got, err := numbers("spreads", bad, 2); err == nil {
			t.Errorf("%q: got %v, want an error", bad, got)
		}
	}
}

func TestSQSTable(t *testing.T) {
	one := func(requests int, latency time.Duration) []sqsSample {
		s := sqsSample{elapsed: 2 * time.Second, cost: measure.Cost{Server: time.Second, Client: time.Second / 10, Steal: 0.02}}
		for range len(sqsActions) + 1 {
			s.latencies = append(s.latencies, slices.Repeat([]time.Duration{latency}, requests))
		}
		return []sqsSample{s}
	}
	var out strings.Builder
	printSQS(&out, []string{"balsa-3", elasticMQ}, 100, map[string][]sqsSample{"balsa-3": one(20_000, 2*time.Millisecond), elasticMQ: one(5000, 8*time.Millisecond)})
	want := `
| 100 clients                                         | balsa-3   | elasticmq | ÷ elasticmq |
| --------------------------------------------------- | --------- | --------- | ----------- |
| requests/s                                          | 10,000    | 2,500     | 4.00        |
| all requests, p50 / p99 in ms                       | 2.0 / 2.0 | 8.0 / 8.0 | 0.25 / 0.25 |
| SendMessage, p50 / p99 in ms                        | 2.0 / 2.0 | 8.0 / 8.0 | 0.25 / 0.25 |
| ReceiveMessage, p50 / p99 in ms                     | 2.0 / 2.0 | 8.0 / 8.0 | 0.25 / 0.25 |
| DeleteMessage, p50 / p99 in ms                      | 2.0 / 2.0 | 8.0 / 8.0 | 0.25 / 0.25 |
| µs of processor time per request, servers + clients | 50 + 5.0  | 200 + 20  | 0.25        |
| steal                                               | 2.0 %     | 2.0 %     | –           |
`
	if strings.TrimSpace(out.String()) != strings.TrimSpace(want) {
		t.Errorf("got:\n%s\nwant:\n%s", out.String(), want)
	}
}
