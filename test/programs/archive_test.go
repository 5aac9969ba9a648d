//go:build programs && archive

package programs

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/archive/stores"
	"balsa/test/harness"
)

const (
	historyLeaders = 3
	runRecords     = 400
)

var codecs = []kgo.CompressionCodec{
	kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
}

// history is the content of the topic of lines, which has one partition.
type history struct {
	runs               []*kgo.Record // the first record of each run, which begins a new millisecond
	records, committed int
	words              map[string]int // of the committed records
}

// TestArchive reads a topic with Kafka's programs and kcat before and after its segments have moved
// to SeaweedFS. `make archive` runs it.
func TestArchive(t *testing.T) {
	store := stores.SeaweedFS(t)
	s := newSuiteWith(t, harness.Options{Env: store.Env, Flags: append(store.Flags(), "--archive", store.Location)})
	s.archiveClasses()
	s.CreateTopic(wordsInput, 1, 3, "segment.bytes=1048576")
	s.CreateTopic(wordsOutput, 1, 3)
	h := s.writeHistory()
	before := s.checksums(h)

	s.steps(
		step{line: "kafka-get-offsets B --topic lines --time earliest-local", want: []string{"^lines:0:0$"}},
		step{
			line: "kafka-configs B --alter --topic lines --add-config remote.storage.enable=true,local.retention.ms=1000",
			want: []string{"Completed updating config for topic lines"},
		},
		step{line: "kafka-configs B --describe --topic lines", want: []string{"remote.storage.enable=true", "local.retention.ms=1000"}},
	)
	s.AwaitArchived(wordsInput)
	for name, sum := range s.checksums(h) {
		if s.Logf("%s: %s", name, sum); sum != before[name] {
			t.Errorf("%s: before the segments moved, it got %s", name, before[name])
		}
	}
	app := s.wordCount(0, "classic")
	s.awaitCounts(h.words)
	s.Must(exit143(app.Stop(waitTimeout)))
	s.Logf("Kafka Streams has counted %d words exactly", s.checkCounts(h.words))
	s.shareFromStart(h)

	end := s.Offsets(s.Admin.ListEndOffsets, wordsInput)[0]
	s.write("cut.json", `{"version": 1, "partitions": [{"topic": "lines", "partition": 0, "offset": 7}]}`)
	offset := func(time string, want int64) step {
		return step{line: "kafka-get-offsets B --topic lines --time " + time, want: []string{fmt.Sprintf("^lines:0:%d$", want)}}
	}
	s.steps(
		offset("earliest", 0), offset("earliest-local", end), offset("latest-tiered", end-1), offset("earliest-pending-upload", end),
		offset(fmt.Sprint(h.runs[30].Timestamp.UnixMilli()), h.runs[30].Offset),
		step{line: "kafka-configs B --alter --topic lines --add-config remote.storage.enable=false", status: 1, want: []string{"remote.log.delete.on.disable"}},
		step{line: "kafka-delete-records B --offset-json-file $DIR/cut.json", want: []string{`low_watermark: 7$`}},
		offset("earliest", 7),
		step{line: "kafka-console-consumer B --topic lines --from-beginning --max-messages 1 --formatter-property print.offset=true", want: []string{`^Offset:7\s`}},
	)
}

func (s *suite) steps(steps ...step) {
	s.Helper()
	for _, st := range steps {
		if err := s.console(st); err != nil {
			s.Errorf("%s: %v", st.line, err)
		}
	}
}

// writeHistory lets each of several leaders take, for each codec, plain records, a committed
// transaction and an aborted one. One aborted transaction spans all of that.
func (s *suite) writeHistory() *history {
	s.Helper()
	h := &history{words: map[string]int{}}
	long := s.NewClient(s.Brokers, kgo.TransactionalID("long"), kgo.TransactionTimeout(15*time.Minute))
	s.writeRun(h, s.Client, true)
	s.Must(long.BeginTransaction())
	for leader := range historyLeaders {
		if leader > 0 {
			topics, err := s.Admin.ListTopics(s.Within(waitTimeout), wordsInput)
			s.Must(err)
			s.Must(s.Cluster.Restart(s.Within(waitTimeout),
				s.Cluster.Node(topics[wordsInput].Partitions[0].Leader), time.Second))
		}
		s.writeRun(h, long, false)
		for _, codec := range codecs {
			s.writeRun(h, s.NewClient(s.Brokers, kgo.ProducerBatchCompression(codec)), true)
			cl := s.NewClient(s.Brokers, kgo.ProducerBatchCompression(codec), kgo.TransactionalID("short"))
			for _, commit := range []bool{false, true} {
				s.Must(cl.BeginTransaction())
				s.writeRun(h, cl, commit)
				s.Must(cl.EndTransaction(s.Within(waitTimeout), kgo.TransactionEndTry(commit)))
			}
		}
	}
	s.Must(long.EndTransaction(s.Within(waitTimeout), kgo.TryAbort))
	s.writeRun(h, s.Client, true)
	epochs := map[int32]bool{}
	s.readCommitted(wordsInput, func(r *kgo.Record) { epochs[r.LeaderEpoch] = true })
	if len(epochs) < historyLeaders {
		s.Fatalf("the records have the leader epochs %v: the test proves nothing", epochs)
	}
	return h
}

func (s *suite) writeRun(h *history, cl *kgo.Client, committed bool) {
	s.Helper()
	time.Sleep(2 * time.Millisecond) // each run gets timestamps of its own
	var records []*kgo.Record
	for range runRecords {
		words := []string{fmt.Sprint("word-", s.Rand.IntN(vocabulary)), fmt.Sprint("word-", s.Rand.IntN(vocabulary))}
		key := fmt.Sprint(h.records, "-", strings.Repeat(fmt.Sprint(s.Rand.Uint64()), 25)) // it fills segments
		records = append(records, &kgo.Record{
			Topic: wordsInput, Key: []byte(key), Value: []byte(strings.Join(words, " ")),
			Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, h.records)}},
		})
		if h.records++; committed {
			h.committed++
			h.words[words[0]]++
			h.words[words[1]]++
		}
	}
	s.Must(cl.ProduceSync(s.Within(waitTimeout), records...).FirstErr())
	h.runs = append(h.runs, records[0])
}

// checksums returns the number of lines and the checksum of each reader's output.
func (s *suite) checksums(h *history) map[string]string {
	s.Helper()
	java := func(isolation string, records int) []string {
		args := strings.Fields(s.expand("B --topic lines --partition 0 --offset 0 --timeout-ms 100000"))
		for _, part := range []string{"offset", "timestamp", "key", "headers", "epoch"} {
			args = append(args, "--formatter-property", "print."+part+"=true")
		}
		return s.java("256m", consoleTools["kafka-console-consumer"], append(args, "--isolation-level", isolation, "--max-messages", fmt.Sprint(records))...)
	}
	kcat := func(isolation, from string) []string {
		return []string{
			"kcat", "-C", "-q", "-e", "-b", s.bootstrap, "-t", wordsInput, "-o", from, "-f", `%o %T %k %h %s\n`,
			"-X", "check.crcs=true", "-X", "isolation.level=" + isolation,
		}
	}
	middle := len(h.runs) / 2
	sums := map[string]string{}
	for name, reader := range map[string]struct {
		argv  []string
		lines int
	}{
		"Java, uncommitted": {java("read_uncommitted", h.records), h.records},
		"Java, committed":   {java("read_committed", h.committed), h.committed},
		"kcat, uncommitted": {kcat("read_uncommitted", "0"), h.records},
		"kcat, committed":   {kcat("read_committed", "0"), h.committed},
		"kcat, by time":     {kcat("read_uncommitted", fmt.Sprint("s@", h.runs[middle].Timestamp.UnixMilli())), h.records - middle*runRecords},
	} {
		cmd := exec.CommandContext(s.Within(waitTimeout), reader.argv[0], reader.argv[1:]...)
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if lines := bytes.Count(out, []byte("\n")); err != nil || lines != reader.lines {
			s.Fatalf("%s: %d lines, want %d: %v\n%s", name, lines, reader.lines, err, &stderr)
		}
		sums[name] = fmt.Sprintf("%d lines, SHA-256 %.8x", reader.lines, sha256.Sum256(out))
	}
	return sums
}

// shareFromStart lets a new share group read the committed records.
func (s *suite) shareFromStart(h *history) {
	s.Helper()
	s.steps(
		step{line: "kafka-configs B --alter --entity-type groups --entity-name crew --add-config share.auto.offset.reset=earliest,share.isolation.level=read_committed"},
	)
	var want []string
	s.readCommitted(wordsInput, func(r *kgo.Record) { want = append(want, fmt.Sprintf("Offset:%d\t%s", r.Offset, r.Value)) })
	argv := s.java("256m", consoleTools["kafka-console-share-consumer"], strings.Fields(s.expand(
		"B --topic lines --group crew --timeout-ms 60000 --formatter-property print.offset=true --max-messages "+fmt.Sprint(h.committed)))...)
	out, err := exec.CommandContext(s.Within(waitTimeout), argv[0], argv[1:]...).Output()
	got := strings.Split(strings.TrimSpace(string(out)), "\n")
	slices.Sort(got)
	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		s.Errorf("the share group got %d records, which are not the %d committed ones: %v", len(got), len(want), err)
	}
}
