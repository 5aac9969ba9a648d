//go:build compat

package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// topics are streams: records of each codec, several segments, a compacted topic, offsets of a
// group, and configs.
type topics struct {
	compacted map[string]string // by key
}

func newTopics(u *upgrade) *topics {
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		u.old("topic", "create", codec, "--partitions", "2", "--replicas", "3")
		u.old("produce", codec, u.file(codec, 200, 50), "--compression", codec, "--key-separator", ":", "--header", "codec="+codec)
	}
	u.old("topic", "create", "segments", "--partitions", "1", "--replicas", "3", "--config", "segment.bytes=1048576", "--config", "retention.ms=-1")
	u.old("produce", "segments", u.file("segments", 4000, 1000), "--key-separator", ":")
	u.old("topic", "create", "compacted", "--partitions", "1", "--replicas", "3", "--config", "cleanup.policy=compact",
		"--config", "segment.bytes=1048576", "--config", "min.cleanable.dirty.ratio=0.01")
	for range 3 {
		u.old("produce", "compacted", u.file("compacted", 1500, 1000), "--key-separator", ":")
	}
	u.Must(u.Client.ProduceSync(u.Within(timeout),
		&kgo.Record{Topic: "compacted", Key: []byte("compacted-7")}).FirstErr())
	u.old("consume", "none", "--group", "readers", "--max", "50")

	value := "123456789" // no record expires during the test
	_, err := u.Admin.AlterBrokerConfigs(u.Within(timeout),
		[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.retention.ms", Value: &value}})
	u.Must(err)
	user := "ada"
	_, err = u.Admin.AlterClientQuotas(u.Within(timeout), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e9}},
	}})
	u.Must(err)
	return &topics{u.latest("compacted")}
}

// goOn checks the latest value of each key, the configs and the group's offsets, and writes more
// records.
func (p *topics) goOn(u *upgrade) {
	if now := u.latest("compacted"); len(now) != len(p.compacted) {
		u.Errorf("the compacted topic has %d keys, had %d", len(now), len(p.compacted))
	} else {
		for key, value := range p.compacted {
			if now[key] != value {
				u.Errorf("%s is %.20q, was %.20q", key, now[key], value)
			}
		}
	}
	const set = "log.retention.ms=123456789 {user=ada} [producer_byte_rate=1000000000.000000]"
	if now := u.settings(); now != set {
		u.Errorf("configs and quotas are %s, want %s", now, set)
	}
	u.new("produce", "none", u.file("more", 10, 5), "--key-separator", ":")
	if rest := strings.Count(u.new("consume", "none", "--group", "readers", "--exit"), "\n"); rest != 160 {
		u.Errorf("the group had read 50 of 210 records, and then read %d", rest)
	}
}

// latest returns the last value of each key. Deleted keys are left out.
func (u *upgrade) latest(topic string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(u.old("consume", topic, "--exit", "--format", `%k=%v\n`)) {
		key, value, _ := strings.Cut(line, "=")
		if values[key] = value; value == "\n" {
			delete(values, key)
		}
	}
	return values
}

// settings are the dynamic configs of the cluster.
func (u *upgrade) settings() string {
	configs, err := u.Admin.DescribeBrokerConfigs(u.Within(timeout))
	u.Must(err)
	quotas, err := u.Admin.DescribeClientQuotas(u.Within(timeout), false, nil)
	u.Must(err)
	var all []string
	for _, resource := range configs {
		for _, config := range resource.Configs {
			all = append(all, config.Key+"="+config.MaybeValue())
		}
	}
	for _, quota := range quotas {
		all = append(all, fmt.Sprint(quota.Entity, quota.Values))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// file writes lines of `name-N:` and a value of that many bytes.
func (u *upgrade) file(name string, count, size int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "%s-%d:%d %s\n", name, i, i, strings.Repeat("x", size))
	}
	path := filepath.Join(u.Dir, name+".txt")
	u.Must(os.WriteFile(path, []byte(text.String()), 0o600))
	return path
}

// queue has messages in each state.
type queue struct{ receipt string }

func newQueue(u *upgrade) *queue {
	u.old("queue", "create", "jobs", "--partitions", "2", "--replicas", "3", "--dead-letters", "--visibility", "1h")
	receive := func(message string) (receipt string) {
		u.old("queue", "send", "jobs", message)
		return u.old("queue", "receive", "jobs", "--format", "%r")
	}
	u.old("queue", "nack", "--reject", receive("dead"))
	u.old("queue", "ack", receive("done"))
	locked := receive("locked")
	u.old("queue", "send", "jobs", "--delay", "12h", "delayed")
	u.old("queue", "send", "jobs", "waiting 1", "waiting 2", "waiting 3")
	u.Eventually("the rejected message becomes a dead letter", timeout, func(context.Context) error {
		if !strings.Contains(u.old("queue", "dead-letters", "jobs", "-o", "json"), `"dead"`) {
			return errors.New("it is not there yet")
		}
		return nil
	})
	startOffset := regexp.MustCompile(`"start_offset": (\d+)`)
	u.Eventually("the two finished messages are deleted", timeout, func(context.Context) error {
		deleted := 0
		for _, start := range startOffset.FindAllStringSubmatch(u.old("topic", "describe", "jobs", "-o", "json"), -1) {
			n, err := strconv.Atoi(start[1])
			if err != nil {
				return err
			}
			deleted += n
		}
		if deleted != 2 {
			return fmt.Errorf("%d are deleted", deleted)
		}
		return nil
	})
	return &queue{locked}
}

// goOn acknowledges the message that the released version received, receives the waiting ones, and
// redrives the dead letter.
func (q *queue) goOn(u *upgrade) {
	u.new("queue", "ack", q.receipt)
	var got []string
	for len(got) < 3 {
		got = append(got, strings.Split(strings.TrimSpace(u.new("queue", "receive", "jobs", "--max", "9", "--ack", "--format", `%v\n`)), "\n")...)
	}
	if slices.Sort(got); strings.Join(got, ",") != "waiting 1,waiting 2,waiting 3" {
		u.Errorf("received %q", got)
	}
	u.new("queue", "redrive", "jobs")
	if got := u.new("queue", "receive", "jobs", "--ack", "--format", "%v"); got != "dead" {
		u.Errorf("received %q after the redrive", got)
	}
}

// transactions has a committed, an aborted and an open transaction.
type transactions struct{ open *kgo.Client }

func newTransactions(u *upgrade) *transactions {
	u.old("topic", "create", "transactions", "--partitions", "1", "--replicas", "3")
	var last *kgo.Client
	for _, outcome := range []string{"committed", "aborted", "open"} {
		last = u.NewClient(u.Brokers, kgo.TransactionalID(outcome), kgo.TransactionTimeout(10*time.Minute))
		u.Must(last.BeginTransaction())
		u.Must(last.ProduceSync(u.Within(timeout),
			&kgo.Record{Topic: "transactions", Value: []byte(outcome)}).FirstErr())
		if outcome != "open" {
			u.Must(last.EndTransaction(u.Within(timeout), outcome == "committed"))
		}
	}
	return &transactions{last}
}

// goOn commits the transaction that the released version began.
func (x *transactions) goOn(u *upgrade) {
	read := func() string { return u.new("consume", "transactions", "--committed", "--exit") }
	if got := read(); got != "committed\n" {
		u.Errorf("while a transaction is open, readers of committed records see %q", got)
	}
	u.Must(x.open.EndTransaction(u.Within(timeout), kgo.TryCommit))
	if got := read(); got != "committed\nopen\n" {
		u.Errorf("after the last commit they see %q", got)
	}
}
