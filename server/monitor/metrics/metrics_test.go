package metrics

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"balsa/internal/histogram"
	"balsa/protocol"
	"balsa/protocol/rules/nodestate"
	"balsa/server/archive/health"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/platform/store"
	"balsa/server/trace"
)

// busy returns a Node that has something to show for each metric.
func busy() Node {
	times := &histogram.Histogram{}
	times.Observe(3 * time.Millisecond)
	return Node{
		Version: func() string { return "v1" }, Ready: func() bool { return true },
		Connections: func() map[string]int { return map[string]int{"kafka": 2} },
		Kafka: func() []handler.Traffic {
			return []handler.Traffic{{API: "Produce", Times: times, Received: 7, Sent: 5, Errors: map[string]int64{"NOT_LEADER_FOR_PARTITION": 3}}}
		},
		SQS:          func() []Action { return []Action{{Name: "SendMessage", Times: times, Failed: 1}} },
		SegmentSyncs: times, JournalSyncs: times, Commits: times,
		Disk:       func() (Disk, error) { return Disk{Size: 100, Free: 50, Left: time.Hour}, nil },
		Replicas:   func() Replicas { return Replicas{Leading: 4, Following: 2, Elections: 9} },
		Leaderless: func() map[string]int { return map[string]int{"t": 1} },
		Lags: func() []coordinator.Lag {
			return []coordinator.Lag{{Group: "g", Topic: "t", Records: 5, Partitions: []coordinator.PartitionLag{{Partition: 7, Records: 5}}}}
		},
		Queues: func() Queues {
			return Queues{
				Depths:      []Depth{{Topic: "jobs", Group: "jobs", Waiting: 3, InFlight: 2, Delayed: 1, Oldest: time.UnixMilli(1500), HeldByRate: 2, FullIndexes: 1, Paused: true}},
				Misplaced:   map[string]int64{"jobs": 1},
				DeadLetters: map[string]int64{"jobs.dead": 4},
			}
		},
		AMQP:          func() (map[string]int64, int, int, int) { return map[string]int64{"published": 7}, 3, 2, 1 },
		DiskCondition: func() nodestate.Condition { return nodestate.Slow },
		Certificates: func() []protocol.Certificate {
			return []protocol.Certificate{{File: "node.pem", NotAfter: time.Unix(90, 0), RenewBy: time.Unix(76, 0)}}
		},
		Schedules: func() Schedules {
			return Schedules{Sent: 5, Skipped: 2, Failures: 3, Next: []NextTick{{Queue: "jobs", Schedule: "nightly", Time: time.Unix(60, 0)}}}
		},
		Traces:   func() trace.Counts { return trace.Counts{Sent: 8, Dropped: 6, Batches: 1} },
		Registry: func() map[string]int64 { return map[string]int64{"ok": 5} },
		Archive: func() Archive {
			return Archive{
				Requests: store.Counts{Puts: 3, BytesUp: 11, BytesDown: 12}, Problems: []health.Problem{{Activity: health.Upload}},
				PendingBytes: 13, Backup: true, BackupLag: 4 * time.Second,
			}
		},
	}
}

// text returns the answer to Prometheus.
func text(t *testing.T, n Node) string {
	t.Helper()
	w := httptest.NewRecorder()
	New(n, slog.New(slog.DiscardHandler)).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

// scrape returns what Prometheus' own parser reads.
func scrape(t *testing.T, n Node) map[string]*dto.MetricFamily {
	t.Helper()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text(t, n)))
	if err != nil {
		t.Fatal(err)
	}
	return families
}

func TestMetrics(t *testing.T) {
	got := scrape(t, busy())
	for name, want := range map[string]string{
		"balsa_ready":                                  `[gauge:{value:1}]`,
		"balsa_request_received_bytes_total":           `[label:{name:"api" value:"Produce"} counter:{value:7}]`,
		"balsa_request_errors_total":                   `[label:{name:"api" value:"Produce"} label:{name:"error" value:"NOT_LEADER_FOR_PARTITION"} counter:{value:3}]`,
		"balsa_group_lag_records":                      `[label:{name:"group" value:"g"} label:{name:"topic" value:"t"} gauge:{value:5}]`,
		"balsa_group_partition_lag_records":            `[label:{name:"group" value:"g"} label:{name:"partition" value:"7"} label:{name:"topic" value:"t"} gauge:{value:5}]`,
		"balsa_queue_oldest_message_timestamp_seconds": `[label:{name:"group" value:"jobs"} label:{name:"topic" value:"jobs"} gauge:{value:1.5}]`,
		"balsa_queue_held_messages":                    `[label:{name:"group" value:"jobs"} label:{name:"reason" value:"rate"} label:{name:"topic" value:"jobs"} gauge:{value:2}]`,
		"balsa_schedule_ticks_total":                   `[label:{name:"result" value:"overlap"} counter:{value:0} label:{name:"result" value:"sent"} counter:{value:5} label:{name:"result" value:"skipped"} counter:{value:2}]`,
		"balsa_schedule_failures_total":                `[counter:{value:3}]`,
		"balsa_schedule_next_tick_timestamp_seconds":   `[label:{name:"schedule" value:"nightly"} label:{name:"topic" value:"jobs"} gauge:{value:60}]`,
		"balsa_dead_letters":                           `[label:{name:"topic" value:"jobs.dead"} gauge:{value:4}]`,
		"balsa_disk_full_in_seconds":                   `[gauge:{value:3600}]`,
		"balsa_elections_total":                        `[counter:{value:9}]`,
	} {
		// The text form of protocol buffers has random spaces.
		if text := strings.ReplaceAll(fmt.Sprint(got[name].GetMetric()), "  ", " "); text != want {
			t.Errorf("%s is %s, want %s", name, text, want)
		}
	}
	if h := got["balsa_commit_duration_seconds"].GetMetric()[0].GetHistogram(); h.GetSampleCount() != 1 || h.GetSampleSum() != 0.003 {
		t.Errorf("commits: %v", h)
	}
}

func TestArchiveMetrics(t *testing.T) {
	n := busy()
	got := text(t, n)
	for _, want := range []string{
		`archive_requests_total{kind="put"} 3`, `archive_failing{activity="upload"} 1`, `archive_failing{activity="read"} 0`,
		"archive_sent_bytes_total 11", "archive_received_bytes_total 12", "archive_pending_bytes 13", "backup_lag_seconds 4",
	} {
		if !strings.Contains(got, "\nbalsa_"+want+"\n") {
			t.Errorf("the scrape lacks %s", want)
		}
	}
	if n.Archive = func() Archive { return Archive{} }; strings.Contains(text(t, n), "balsa_backup") {
		t.Error("a node without a backup has its metrics")
	}
	if n.Archive = nil; strings.Contains(text(t, n), "balsa_archive") {
		t.Error("a node without an archive has its metrics")
	}
}

// Names and units follow the conventions of Prometheus.
func TestConventions(t *testing.T) {
	problems, err := promlint.New(strings.NewReader(text(t, busy()))).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("%v %v", problems, err)
	}
}

// The alerts, the dashboard and the manual name metrics that exist.
func TestMetricsInUseExist(t *testing.T) {
	families := scrape(t, busy())
	root := filepath.Join("..", "..", "..")
	for _, name := range []string{"deploy/monitoring/alerts.yml", "deploy/monitoring/dashboard.json", "docs/operations.md"} {
		content, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		used := regexp.MustCompile(`balsa_[a-z_]+`).FindAllString(string(content), -1)
		if len(used) < 10 {
			t.Errorf("%s names only %d metrics", name, len(used))
		}
		for _, metric := range used {
			for _, suffix := range []string{"_bucket", "_count"} {
				metric = strings.TrimSuffix(metric, suffix)
			}
			if families[metric] == nil {
				t.Errorf("%s: there is no metric %s", name, metric)
			}
		}
	}
}

// No label steers a terminal, and no group takes the label of another.
func TestLabelsStayText(t *testing.T) {
	got := readable([]string{"Zürich", "a\x1b", "a\xff", `"a\xff"`})
	if want := []string{"Zürich", `"a\x1b"`, `"a\xff"`, `"\"a\\xff\""`}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestNamesAreLimited(t *testing.T) {
	n := busy()
	n.Lags = func() []coordinator.Lag {
		lags := []coordinator.Lag{
			{Group: strings.Repeat("x", maxName+1), Topic: "t"},
			{Group: "bad\xff", Topic: "t", Records: 1 << 40},
			{Group: "bad\xfe", Topic: "t", Records: 1 << 40},
		}
		for i := range maxGroups {
			lags = append(lags, coordinator.Lag{Group: fmt.Sprint("g", i), Topic: "t", Records: int64(i)})
		}
		return lags
	}
	got := scrape(t, n)
	shown := map[string]bool{}
	for _, m := range got["balsa_group_lag_records"].GetMetric() {
		shown[m.GetLabel()[0].GetValue()] = true
	}
	if len(shown) != maxGroups || shown["g0"] || shown["g1"] || !shown["g2"] || !shown[`"bad\xff"`] || !shown[`"bad\xfe"`] {
		t.Errorf("%d groups are shown; want the %d with the largest lags", len(shown), maxGroups)
	}
	for _, m := range got["balsa_metrics_omitted"].GetMetric() {
		want := map[string]float64{"groups": 3, "group_partitions": 0, "queues": 0}[m.GetLabel()[0].GetValue()]
		if m.GetGauge().GetValue() != want {
			t.Errorf("omitted: %v, want %v", m, want)
		}
	}
}

// The partitions with the largest lags are shown, in whichever group they are.
func TestStuckPartitionsAreShown(t *testing.T) {
	n := busy()
	n.Lags = func() []coordinator.Lag {
		lags := []coordinator.Lag{{Group: "a", Topic: "t"}, {Group: "b", Topic: "t"}}
		for i := range int32(maxGroupPartitions) {
			lags[0].Partitions = append(lags[0].Partitions, coordinator.PartitionLag{Partition: i, Records: 1})
		}
		lags[1].Partitions = []coordinator.PartitionLag{{Partition: 3, Records: 0}, {Partition: 4, Records: 9}}
		return lags
	}
	got := text(t, n)
	if !strings.Contains(got, `{group="b",partition="4",topic="t"} 9`) || strings.Contains(got, `{group="b",partition="3",topic="t"}`) {
		t.Errorf("group b, in partition 4, is stuck: %s", got)
	}
	if count := strings.Count(got, "\nbalsa_group_partition_lag_records{"); count != maxGroupPartitions {
		t.Errorf("%d partitions are shown, want %d", count, maxGroupPartitions)
	}
	if !strings.Contains(got, `balsa_metrics_omitted{kind="group_partitions"} 2`) {
		t.Error("it does not say how many are missing")
	}
}

// Partitions without a commit are shown too, and a commit overrides the lag in Unread.
func TestPartitionsWithoutACommitAreShown(t *testing.T) {
	const groups, partitions = 50, 1_000
	var unread []coordinator.PartitionLag
	for i := range int32(partitions) {
		unread = append(unread, coordinator.PartitionLag{Partition: i, Records: int64(partitions - i)})
	}
	n := busy()
	n.Lags = func() (lags []coordinator.Lag) {
		for i := range groups {
			lags = append(lags, coordinator.Lag{Group: fmt.Sprint(i), Topic: "t", Partitions: []coordinator.PartitionLag{{}}, Unread: unread})
		}
		return lags
	}
	got := text(t, n)
	for line, want := range map[string]int{
		`partition="0",topic="t"}`:                             0,
		`partition="1",topic="t"} 999`:                         groups,
		`partition="20",topic="t"} 980`:                        groups,
		`partition="21",topic="t"}`:                            0,
		`balsa_metrics_omitted{kind="group_partitions"} 49000`: 1,
	} {
		if count := strings.Count(got, line); count != want {
			t.Errorf("%d lines have %s, want %d", count, line, want)
		}
	}
}
