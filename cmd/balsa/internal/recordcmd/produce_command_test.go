package recordcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// produce --input json sends the same records that consume -o json has printed, except for their
// places.
func TestRecordsPassThroughJSON(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "from", "to"))
	k.Produce(
		&kgo.Record{Topic: "from", Key: []byte("ada"), Value: []byte("a \"line\"\nand <more>\x00"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h"}}},
		&kgo.Record{Topic: "from", Key: []byte{0xff, 0}, Value: []byte{0xfe}, Headers: []kgo.RecordHeader{{Key: "b", Value: []byte{0x80}}}},
		&kgo.Record{Topic: "from", Key: []byte("deleted")},
		&kgo.Record{Topic: "from", Value: []byte{}},
	)
	printed := k.Must("", "consume", "from", "-e", "-o", "json")
	k.Must(printed, "produce", "to", "--input", "json", "-q", "--drop-expired")
	if copied := k.Must(
		"", "consume", "to", "-e", "-o", "json",
	); strings.ReplaceAll(
		copied, `"topic":"to"`, `"topic":"from"`,
	) != printed {
		t.Errorf("copied:\n%s\nfrom:\n%s", copied, printed)
	}
}

// The lines of a file are the same in every encoding and with every kind of line end.
func TestLinesAsPeopleHaveThem(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	for name, input := range map[string]string{
		"UTF-8": "ä\tb\nc\td\n", "byte-order mark": "\ufeffä\tb\nc\td\n", "Windows": "ä\tb\r\nc\td\r\n",
		"UTF-16": clitest.UTF16LE("ä\tb\r\nc\td\r\n"), "no last end": "ä\tb\nc\td",
		"blank lines": "ä\tb\n\nc\td\n\n  \n",
	} {
		k.Must(input, "produce", "t", "-K", `\t`)
		if got := k.Must("", "consume", "t", "-e", "--from", "end-2", "-f", `%k=%v;`); got != "ä=b;c=d;" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestWholeFiles(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	folder := t.TempDir()
	var files []string
	for name, content := range map[string]string{"a": "\xff\xfe line\r\nmore\n", "b": ""} {
		file := filepath.Join(folder, name)
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		k.Must("", "produce", "t", file, "--input", "file", "-k", name)
		files = append(files, file)
	}
	if got := k.Must(
		"", "consume", "t", "-e", "-f", `%k:%v;`,
	); !strings.Contains(got, "a:\xff\xfe line\r\nmore\n;") ||
		!strings.Contains(got, "b:;") {
		t.Errorf("%q", got)
	}
	k.Must("x\ny", "produce", "t", files[0], "-", files[1], "-i", "file")
	if got := k.Must("", "consume", "t", "-e", "--from", "end-3", "-f", `%S;`); got != "14;3;0;" && got != "0;3;14;" {
		t.Errorf("sizes %s", got)
	}
	k.Try("", "produce", "t", files[0], folder).Exits(cli.ExitUsage, "directory")
	k.Try("12345", "produce", "t", "-i", "file", "--max-record", "4").
		Exits(cli.ExitFailed, "the file is longer than 4 bytes")
}

func TestHeadersAsPeopleWriteThem(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	k.Must(
		`{"value":"x","headers":{"z":"1","a":2,"n":null}}`, "produce", "t", "-i", "json", "-H", "type = invoice",
		"-H", "indent= x",
	)
	if got := k.Must("", "consume", "t", "-e", "-f", "%h"); got != "z=1,a=2,n=,type=invoice,indent= x" {
		t.Errorf("got %q", got)
	}
}

func TestCopyKeepsPartitionsUnlessTheirNumberDiffers(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(
		t, kfake.AllowAutoTopicCreation(), kfake.SeedTopics(3, "from", "same", "restored", "by-key"),
		kfake.SeedTopics(6, "more", "guessed"),
	)
	k.Produce(&kgo.Record{Topic: "from", Partition: 1, Key: []byte("ada"), Value: []byte("x"), Timestamp: time.Now()})
	line := k.Must("", "consume", "from", "-e", "-o", "json")
	ofDeleted := strings.Replace(line, `"from"`, `"deleted"`, 1)
	for _, test := range []struct{ line, args, partition, warning string }{
		{line, "same", "1", "its key would choose another"},
		{ofDeleted, "restored", "1", "send them with --by-key"},
		{ofDeleted, "guessed", "1", "send them with --by-key"},
		{line, "by-key --by-key", "2", ""},
		{line, "more", "5", ""},
	} {
		args := strings.Fields(test.args)
		_, stderr, _ := k.Balsa(test.line, append([]string{"produce", "-q", "-i", "json"}, args...)...)
		got := k.Must("", "consume", args[0], "-e", "-f", "%p")
		if got != test.partition || !strings.Contains(stderr, test.warning) || test.warning == "" && stderr != "" {
			t.Errorf("%s: partition %s, want %s; %s", test.args, got, test.partition, stderr)
		}
	}
}

func TestProduceRefusesRecordsThatRetentionDeletes(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "week")
	k.Must("", "topic", "create", "ever", "-c", "retention.ms=-1")
	k.Must("", "topic", "create", "table", "-c", "cleanup.policy=compact")
	old := strings.Repeat(`{"key":"k","value":"x","timestamp":"8d ago"}`+"\n", 2)
	k.Must("", "topic", "create", "stamped", "-c", "message.timestamp.type=LogAppendTime")
	for _, topic := range []string{"week", "new", "ever", "table", "stamped"} {
		refused := topic == "week" || topic == "new"
		_, stderr, code := k.Balsa(old, "produce", topic, "-i", "json")
		if (code != cli.ExitOK) != refused || strings.Contains(stderr, "deletes records after 7 days") != refused {
			t.Errorf("%s: exit code %d: %s", topic, code, stderr)
		}
	}
	k.Must(old, "produce", "week", "-i", "json", "--drop-expired")
	if _, stderr, code := k.Balsa("x\n", "produce", "week", "--drop-expired"); code != cli.ExitUsage {
		t.Errorf("without --input json: exit code %d: %s", code, stderr)
	}
}
