package recordcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/recordcmd"
)

func TestProduceAndConsume(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(3, "lines"))
	input := "a:1\nb:2\na:3\n:4\nc:\nlast:without newline"
	var summary recordcmd.Summary
	clitest.Decode(
		t, k.Must(input, "produce", "lines", "--key-separator", ":", "--header", "from=test", "--output", "json"),
		&summary,
	)
	if summary.Records != 6 || summary.Failed != 0 {
		t.Fatalf("summary %+v", summary)
	}
	got := strings.Split(
		strings.TrimSpace(k.Must("", "consume", "lines", "--exit", "--format", `%k=%s;%h;%K;%S\n`)), "\n",
	)
	slices.Sort(got)
	want := []string{"=4;from=test;0;1", "a=1;from=test;1;1", "a=3;from=test;1;1", "b=2;from=test;1;1", "c=;from=test;1;0", "last=without newline;from=test;4;15"}
	if !slices.Equal(got, want) {
		t.Errorf("consumed %q\nwant %q", got, want)
	}
}

func TestProduceCodecs(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))
	var want strings.Builder
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		for i := range 100 {
			want.WriteString(codec + " " + strconv.Itoa(i) + "\n")
		}
		lines := want.String()
		last := lines[strings.Index(lines, codec+" 0\n"):]
		k.Must(last, "produce", "lines", "--compression", codec, "--partition", "0")
	}
	if got := k.Must("", "consume", "lines", "--exit"); got != want.String() {
		t.Errorf("consumed %d bytes, produced %d", len(got), want.Len())
	}
}

func TestProduceMistakes(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))}
	s.Run("a:1\nno separator\n", "produce", "lines", "--key-separator", ":")
	s.Run("a\tb\nno separator\n", "produce", "lines", "-K", `\t`)
	s.Run("{\"value\":\"a\"}\nb\n", "produce", "lines", "--input", "json")
	s.Run("short\n12345678901\n", "produce", "lines", "--max-record", "10")
	s.Run("1234567890\n", "produce", "lines", "--max-record", "10", "--acks", "1")
	s.Run("x\n", "produce", "lines", "--partition", "7", "--delivery-timeout", "2s")
	s.Run("x\n", "produce", "lines", "--header", "nope")
	s.Run("x\n", "produce", "lines", "--key", "a", "--key-separator", ":")
	s.Run("x\n", "produce", "lines", "--compression", "brotli")
	s.Run("", "produce", "lines", "/does/not/exist")
	s.Run("x\n", "produce")
	clitest.Golden(t, "produce-mistakes", s.Text.String())
}

func TestProduceFile(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))
	file := filepath.Join(t.TempDir(), "lines.txt")
	if err := os.WriteFile(file, []byte("one\r\ntwo\n\nthree\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	k.Must("ignored", "produce", "lines", file)
	if got := k.Must("", "consume", "lines", "--exit"); got != "one\ntwo\n\nthree\n" {
		t.Errorf("consumed %q", got)
	}
}

func TestConsumePositionsAndFormats(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewKafka(t, kfake.SeedTopics(2, "log"))}
	var records []*kgo.Record
	for i := range 6 {
		records = append(records, &kgo.Record{
			Topic: "log", Partition: int32(i / 4), Key: []byte("k" + strconv.Itoa(i)), Value: []byte("v" + strconv.Itoa(i)),
			Headers: []kgo.RecordHeader{{Key: "n", Value: []byte(strconv.Itoa(i))}},
		})
	}
	records[2].Key, records[3].Value = nil, nil
	records[1].Value = []byte{0xff, 0x00}
	s.Produce(records...)
	at := func(args ...string) {
		s.Run("", append([]string{"consume", "log", "--partition", "0", "--exit"}, args...)...)
	}
	at("--format", `%t/%p@%o %T %k=%v [%h] %K %V%%\x21\n`)
	at("--from", "offset:2", "--format", `%o\n`)
	at("--from", "offset:99", "--format", `%o\n`)
	at("--from", "end-1", "--format", `%o\n`)
	at("--from", "end", "--format", `%o\n`)
	at("--from", "time:2023-11-14T22:13:21Z", "--format", `%o\n`)
	at("--from", "1700000003000", "--format", `%o\n`)
	at("--from", "-1h", "--format", `%o\n`)
	at("--max", "1", "--format", `%o\n`)
	at("--output", "json")
	at("--from", "soon")
	at("--from", "offset:x")
	at("--format", "%q")
	at("--format", `\q`)
	s.Run("", "consume", "log", "--partition", "9")
	s.Run("", "consume", "lgo")
	s.Run("", "consume", "log", "--group", "g", "--partition", "0")
	clitest.Golden(t, "consume", s.Text.String())
}

func TestConsumeGroupCommitsWhatItPrinted(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(2, "log"))
	for i := range 10 {
		k.Produce(&kgo.Record{Topic: "log", Partition: int32(i % 2), Value: []byte{byte('0' + i)}})
	}
	first := k.Must("", "consume", "log", "--group", "g", "--max", "3", "--format", "%v")
	second := k.Must("", "consume", "log", "--group", "g", "--exit", "--format", "%v")
	third := k.Must("", "consume", "log", "--group", "g", "--exit", "--format", "%v")
	got := strings.Split(first+second, "")
	slices.Sort(got)
	if len(first) != 3 || strings.Join(got, "") != "0123456789" || third != "" {
		t.Errorf("three runs printed %q, %q, %q", first, second, third)
	}
}
