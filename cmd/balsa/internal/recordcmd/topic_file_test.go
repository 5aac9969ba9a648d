package recordcmd_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

// places returns the committed records of a topic, in the order of each partition, without offsets.
func places(k *clitest.Kafka, topic string) []string {
	k.Helper()
	printed := k.Must("", "consume", topic, "-e", "--committed", "-o", "json")
	lines := strings.Split(regexp.MustCompile(`"topic":"[^"]*",|"offset":\d+,`).ReplaceAllString(printed, ""), "\n")
	slices.SortStableFunc(lines, func(a, b string) int {
		return strings.Compare(strings.SplitN(a, ",", 2)[0], strings.SplitN(b, ",", 2)[0])
	})
	return lines
}

// begin writes one record to partition 1, in a transaction that stays open.
func begin(k *clitest.Kafka, topic, value string) *kgo.Client {
	k.Helper()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(k.Brokers), kgo.TransactionalID(value), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
	if err != nil {
		k.Fatal(err)
	}
	k.Cleanup(client.Close)
	record := &kgo.Record{Topic: topic, Partition: 1, Key: []byte(value), Value: []byte(value)}
	if err := cmp.Or(client.BeginTransaction(), client.ProduceSync(k.Context(), record).FirstErr()); err != nil {
		k.Fatal(err)
	}
	return client
}

// transact writes one record to partition 1, and ends its transaction.
func transact(k *clitest.Kafka, topic, value string, end kgo.TransactionEndTry) {
	k.Helper()
	if err := begin(k, topic, value).EndTransaction(k.Context(), end); err != nil {
		k.Fatal(err)
	}
}

func TestExportAndImport(t *testing.T) {
	t.Parallel()
	from := clitest.NewBalsa(t, broker.Settings(func(c *config.Config) { c.RetentionMs = -1 }))
	from.Must("", "topic", "create", "people", "-p", "4", "-c", "segment.bytes=2MiB")
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 30 { // in partitions that no partitioner would choose
		from.Produce(
			&kgo.Record{
				Topic: "people", Partition: random.Int32N(3), Key: fmt.Append(nil, i%7),
				Value: fmt.Append(nil, i),
			},
		)
	}
	from.Produce(
		&kgo.Record{Topic: "people", Key: []byte{0xff}, Headers: []kgo.RecordHeader{{Key: "\xff", Value: []byte{}}, {Key: "h"}}},
		&kgo.Record{Topic: "people", Key: []byte{}, Value: []byte("\x1b[2J\r\n")},
	)
	// Only compressed does this record fit the topic's max.message.bytes.
	from.Must(strings.Repeat("x", 2<<20), "produce", "people", "-p", "2", "-z", "zstd", "--max-record", "3MiB")
	transact(from, "people", "aborted", kgo.TryAbort)
	transact(from, "people", "committed", kgo.TryCommit)
	from.Must(
		"", "topic", "alter", "people", "-c", "message.timestamp.type=LogAppendTime", "-c",
		"message.timestamp.before.max.ms=1h",
	)
	want := places(from, "people")

	to := clitest.NewBalsa(t) // keeps records for 7 days
	for i, name := range []string{"p.jsonl", "p.GZ", "p.zst"} {
		file, topic := filepath.Join(t.TempDir(), name), fmt.Sprint("people", i)
		from.Must("", "topic", "export", "people", file)
		to.Must("", "topic", "import", file, "--to", topic)
		if got := places(
			to, topic,
		); !slices.Equal(got, want) ||
			slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, "aborted") }) {
			t.Errorf("%s has %d records, want %d:\n%.2000s", topic, len(got), len(want), got)
		}
		const configs = `"configs":{"message.timestamp.before.max.ms":"3600000","message.timestamp.type":"LogAppendTime","retention.ms":"-1","segment.bytes":"2097152"}`
		if head, _, _ := strings.Cut(
			to.Must("", "topic", "export", topic), "\n",
		); !strings.Contains(
			head, `"partitions":4,`+configs,
		) {
			t.Errorf("%s is %s", topic, head)
		}
	}
}

func TestImportKeepsRecordsThatRetentionWouldDelete(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "t")
	k.Produce(
		&kgo.Record{Topic: "t", Value: []byte("old")},
		&kgo.Record{Topic: "t", Value: []byte("new"), Timestamp: time.Now()},
	)
	file := strings.Replace(k.Must("", "topic", "export", "t"), `"configs":{}`, `"configs":{"retention.bytes":"10"}`, 1)
	_, stderr, code := k.Balsa(file, "topic", "import", "--to", "kept")
	head, _, _ := strings.Cut(k.Must("", "topic", "export", "kept"), "\n")
	if code != cli.ExitOK || strings.Count(stderr, "would delete imported records") != 2 ||
		!strings.Contains(head, `{"retention.bytes":"-1","retention.ms":"-1"}`) {
		t.Errorf("exit code %d: %s%s", code, stderr, head)
	}
	k.Must(file, "topic", "import", "--to", "chosen", "-c", "retention.ms=1d", "-c", "retention.bytes=")
	if head, _, _ := strings.Cut(
		k.Must("", "topic", "export", "chosen"), "\n",
	); !strings.Contains(
		head, `"configs":{"retention.ms":"86400000"}`,
	) {
		t.Errorf("with --config: %s", head)
	}
}

func TestImportWarnsOfChangedOffsets(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "t", "-p", "2")
	k.Must("a\nb\n", "produce", "t", "-p", "0")
	transact(k, "t", "first", kgo.TryCommit) // its marker follows the last record
	exact := k.Must("", "topic", "export", "t")
	transact(k, "t", "second", kgo.TryCommit)
	k.Must("", "consume", "t", "--from", "start", "-n", "4") // the markers may follow the commit's answer
	for name, c := range map[string]struct{ file, want string }{
		"exact":  {exact, ""},
		"marker": {k.Must("", "topic", "export", "t"), "offset 2 of partition 1 is now 1"},
		"start":  {strings.Replace(exact, `0,"offset":0,`, `0,"offset":10,`, 1), "offset 10 of partition 0 is now 0"},
		"hole":   {strings.Replace(exact, `0,"offset":1,`, `0,"offset":7,`, 1), "offset 7 of partition 0 is now 1"},
	} {
		_, stderr, code := k.Balsa(c.file, "topic", "import", "--to", name, "--quiet")
		warned := strings.Contains(stderr, "balsa mirror run")
		if code != cli.ExitOK || warned != (c.want != "") || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: exit code %d: %s", name, code, stderr)
		}
	}
}

func TestImportNoticesDamage(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("one\ntwo\n", "produce", "t")
	file := k.Must("", "topic", "export", "t")
	lines := strings.SplitAfter(file, "\n")
	for i, test := range []struct{ file, want string }{
		{"\ufeff" + strings.ReplaceAll(file, "\n", "\r\n\r\n"), "imported topic"},
		{clitest.UTF16LE(file), "imported topic"},
		{lines[0] + lines[1], "cut off after line 2"},
		{lines[0] + lines[1] + lines[3], "has 1 record instead of 2"},
		{lines[0] + lines[2] + lines[1] + lines[3], "another checksum"},
		{strings.Replace(file, "two", "too", 1), "another checksum"},
		{strings.Replace(file, `"partition":0`, `"partition":1`, 1), "line 2: the topic has no such partition"},
		{file + file, "line 5 follows the end"},
		{lines[1], "no export of a topic"},
		{"", "no export of a topic"},
		{strings.Replace(file, `"balsa_export":1`, `"balsa_export":2`, 1), "newer balsa"},
		{strings.Replace(file, `"configs":{}`, `"configs":{"no.such":"1"}`, 1), "--config NAME= leaves it out"},
	} {
		_, stderr, code := k.Balsa(test.file, "topic", "import", "--to", fmt.Sprint("t", i))
		if !strings.Contains(stderr, test.want) || (code == cli.ExitOK) != (test.want == "imported topic") {
			t.Errorf("want %q, got exit code %d: %s", test.want, code, stderr)
		}
	}
	k.Try(file, "topic", "import").Exits(cli.ExitFailed, "topic t exists already")
	k.Must("", "queue", "create", "jobs")
	k.Try("", "topic", "export", "jobs").Exits(cli.ExitFailed, "is a queue")
}
