package recordcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/internal/textfile"
)

// A topic file is JSON, one object per line: a fileHead, the records as `balsa consume -o json`
// prints them, and a fileEnd. It may be compressed with gzip or zstd.

const topicFileVersion = 1

// fileHead is the first line of a topic file.
type fileHead struct {
	Version    int               `json:"balsa_export"`
	Topic      string            `json:"topic"`
	Partitions int32             `json:"partitions"`
	Configs    map[string]string `json:"configs"`  // set on the topic
	Defaults   map[string]string `json:"defaults"` // the decisiveConfigs that the topic had from its broker
}

// decisiveConfigs decide which records a topic takes and keeps. A copy gets them even if its cluster
// has other defaults.
func decisiveConfigs() []string {
	return []string{"cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes", "message.timestamp.type"}
}

// fileEnd is the last line of a topic file. A file without it was cut off.
type fileEnd struct {
	Partitions []partitionSum `json:"end"`
}

// endPrefix begins the line of a fileEnd.
const endPrefix = `{"end":`

// partitionSum stands for the records of a partition in their order.
type partitionSum struct {
	Records int64  `json:"records"`
	SHA256  string `json:"sha256"`
}

// topicDigest sums up the records of each partition of a topic.
type topicDigest struct {
	partitions []partitionDigest
	oldest     int64 // the lowest timestamp, in milliseconds
}

type partitionDigest struct {
	hash           hash.Hash
	records, bytes int64
}

func newTopicDigest(partitions int32) *topicDigest {
	d := &topicDigest{partitions: make([]partitionDigest, partitions), oldest: math.MaxInt64}
	for i := range d.partitions {
		d.partitions[i].hash = sha256.New()
	}
	return d
}

// add hashes the timestamp, key, value and headers of a record, and returns the hashed bytes. Each
// field has its length before it, which is -1 for null.
func (d *topicDigest) add(record *kgo.Record) (size int) {
	field := func(b, data []byte) []byte {
		if data == nil {
			return binary.AppendVarint(b, -1)
		}
		return append(binary.AppendVarint(b, int64(len(data))), data...)
	}
	b := binary.AppendVarint(nil, record.Timestamp.UnixMilli())
	b = binary.AppendVarint(field(field(b, record.Key), record.Value), int64(len(record.Headers)))
	for _, header := range record.Headers {
		b = field(field(b, []byte(header.Key)), header.Value)
	}
	p := &d.partitions[record.Partition]
	p.hash.Write(b)
	p.records, p.bytes, d.oldest = p.records+1, p.bytes+int64(len(b)), min(d.oldest, record.Timestamp.UnixMilli())
	return len(b)
}

func (d *topicDigest) sums() []partitionSum {
	sums := make([]partitionSum, len(d.partitions))
	for i, p := range d.partitions {
		sums[i] = partitionSum{p.records, hex.EncodeToString(p.hash.Sum(nil))}
	}
	return sums
}

func (d *topicDigest) records() (total int64) {
	for _, p := range d.partitions {
		total += p.records
	}
	return total
}

// compare fails at the first partition whose records differ from the sums of a file's end.
func (d *topicDigest) compare(want []partitionSum) error {
	if len(want) != len(d.partitions) {
		return fmt.Errorf("there are %d partitions instead of %d", len(d.partitions), len(want))
	}
	for i, got := range d.sums() {
		if got.Records != want[i].Records {
			return fmt.Errorf("partition %d has %s instead of %d", i, human.Plural(got.Records, "record"), want[i].Records)
		}
		if got != want[i] {
			return fmt.Errorf("the records of partition %d have another checksum", i)
		}
	}
	return nil
}

// compressing compresses as the end of a file's name asks for. finish writes the last bytes.
func compressing(w io.Writer, name string) (out io.Writer, finish func() error) {
	switch name = strings.ToLower(name); {
	case strings.HasSuffix(name, ".gz"):
		packer := gzip.NewWriter(w)
		return packer, packer.Close
	case strings.HasSuffix(name, ".zst"):
		packer, _ := zstd.NewWriter(w) // only options can fail
		return packer, packer.Close
	}
	return w, func() error { return nil }
}

// decompressing recognises gzip and zstd by their first bytes. Other input passes unchanged.
func decompressing(r io.Reader) (io.Reader, error) {
	buffered := bufio.NewReader(r)
	switch magic, _ := buffered.Peek(4); {
	case bytes.HasPrefix(magic, []byte("\x1f\x8b")):
		return gzip.NewReader(buffered)
	case bytes.Equal(magic, []byte("\x28\xb5\x2f\xfd")):
		return zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1)) // so it has no goroutines to close
	}
	return buffered, nil
}

// renumbering is a record that gets another offset in the imported topic.
type renumbering struct {
	partition int32
	from, to  int64
}

// topicFile reads a topic file.
type topicFile struct {
	lines  *bufio.Scanner
	number int // of the last line
	digest *topicDigest
	head   fileHead
	end    *fileEnd // nil until it was read

	renumbered *renumbering // the first record whose offset an import changes; nil: none so far
}

func openTopicFile(r io.Reader) (*topicFile, error) {
	plain, err := decompressing(r)
	if err != nil {
		return nil, err
	}
	f := &topicFile{lines: bufio.NewScanner(textfile.NewReader(plain))}
	f.lines.Buffer(nil, maxImported*jsonOverhead)
	switch {
	case !f.scan() || json.Unmarshal(f.lines.Bytes(), &f.head) != nil || f.head.Version == 0:
		return nil, cmp.Or(f.lines.Err(), errors.New("this is no export of a topic"))
	case f.head.Version != topicFileVersion:
		return nil, fmt.Errorf("its format %d needs a newer balsa", f.head.Version)
	case f.head.Partitions < 1 || f.head.Partitions > maxFilePartitions:
		return nil, fmt.Errorf("a topic cannot have %d partitions", f.head.Partitions)
	}
	f.digest = newTopicDigest(f.head.Partitions)
	return f, nil
}

// scan moves to the next line that is not blank.
func (f *topicFile) scan() bool {
	for f.lines.Scan() {
		if f.number++; len(bytes.TrimSpace(f.lines.Bytes())) > 0 {
			return true
		}
	}
	return false
}

// nextChunk returns the next records, also together with an error. At the last line it checks the
// whole file and sets f.end.
func (f *topicFile) nextChunk() (records []*kgo.Record, err error) {
	for size := 0; size < importChunk; {
		if !f.scan() {
			return records, cmp.Or(f.lines.Err(), fmt.Errorf("the file is cut off after line %d", f.number))
		}
		if bytes.HasPrefix(f.lines.Bytes(), []byte(endPrefix)) {
			return records, f.readEnd()
		}
		record, from, err := parseJSON(f.lines.Bytes())
		if err == nil && (from.Partition < 0 || from.Partition >= f.head.Partitions) {
			err = errors.New("the topic has no such partition")
		}
		if err != nil {
			return records, fmt.Errorf("line %d: %w", f.number, cmp.Or(f.lines.Err(), err))
		}
		record.Partition = from.Partition
		// The import fills a new topic, so a record's offset is the number of records before it.
		if to := f.digest.partitions[from.Partition].records; to != from.Offset && f.renumbered == nil {
			f.renumbered = &renumbering{from.Partition, from.Offset, to}
		}
		size += f.digest.add(record)
		records = append(records, record)
	}
	return records, nil
}

func (f *topicFile) readEnd() error {
	var end fileEnd
	if err := json.Unmarshal(f.lines.Bytes(), &end); err != nil {
		return fmt.Errorf("line %d: %w", f.number, jsonMistake(err))
	}
	if err := f.digest.compare(end.Partitions); err != nil {
		return fmt.Errorf("the file was changed or damaged: %w", err)
	}
	if f.scan() {
		return fmt.Errorf("line %d follows the end of the export", f.number)
	}
	f.end = &end
	return f.lines.Err()
}
