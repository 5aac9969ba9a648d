//go:build e2e

package teams

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

func (p *pair) errorf(format string, args ...any) {
	p.t.Helper()
	p.t.Errorf("%s, with all rights on B's groups %v: %s", p.phase, p.allGroups, fmt.Sprintf(format, args...))
}

// mayHold says whether team A may now decide what team B's queues keep.
func (p *pair) mayHold() bool { return p.rights.has(read, alterConfigs) }

// checkForeign checks a record in a topic of team B that B has not sent there. Only the right to
// write explains it, and only if the record is from that time.
func (p *pair) checkForeign(topic string, value []byte) {
	p.t.Helper()
	if !p.had.has(write) || !bytes.Contains(value, []byte(early)) {
		p.errorf("%s has the record %q, which team B did not send", topic, value)
	}
}

// workOff receives team B's secrets, and waits until its queues have deleted what they should.
func (p *pair) workOff() {
	p.eventually(func() error {
		p.work()
		if p.worked < p.sent {
			return fmt.Errorf("team B has received %d of %d messages", p.worked, p.sent)
		}
		if p.mayHold() {
			return nil
		}
		for _, name := range []string{pay, brief} {
			if start, end := p.extent(p.b + name); start < end {
				return fmt.Errorf("%s still keeps offsets %d to %d", p.b+name, start, end-1)
			}
		}
		return nil
	})
}

// work receives and acknowledges what waits in team B's queue. Each secret must come once, in order.
func (p *pair) work() {
	messages, err := p.teamB.Receive(p.ctx, p.b+pay, queue.ReceiveOptions{Max: 100, Wait: 200 * time.Millisecond})
	must(p.t, err)
	for _, m := range messages {
		if bytes.HasPrefix(m.Value, []byte(secret)) && bytes.HasSuffix(m.Value, fmt.Append(nil, "/", p.worked+1)) {
			p.worked++
		} else {
			p.checkForeign(p.b+pay, m.Value)
		}
		for _, err := range p.teamB.Acknowledge(p.ctx, m.Receipt) {
			must(p.t, err)
		}
	}
}

func (p *pair) extent(topic string) (start, end int64) {
	stored, err := p.queues.Stored(p.ctx, topic)
	must(p.t, err)
	return stored[0].Start, stored[0].End
}

// checkTeamB compares team B's topics with what B has done itself.
func (p *pair) checkTeamB() {
	if now := p.describeB(); !maps.Equal(now, p.before) {
		p.errorf("team B has\n%v\nbut had\n%v", now, p.before)
		p.t.FailNow()
	}
	p.work()
	for name, want := range map[string]int{pay: p.sent, brief: p.sent, idle: p.sent, stream: p.sent, payDead: 0} {
		if _, end := p.extent(p.b + name); !p.had.has(write) && end != int64(want) {
			p.errorf("%s has got %d records, want %d", p.b+name, end, want)
		}
	}
	for _, name := range []string{idle, stream, payDead} {
		kept := map[string]bool{}
		for _, value := range p.values(p.b + name) {
			if kept[value] || !strings.HasPrefix(value, secret) || name == payDead {
				p.checkForeign(p.b+name, []byte(value))
			}
			kept[value] = true
		}
		for n := 1; n <= p.sent && name != payDead; n++ {
			phase := []string{early, late}[(n-1)/2]
			consumed := name == idle && phase == early && p.had.has(read, alterConfigs)
			if value := fmt.Sprint(secret, phase, "/", n); !kept[value] && !consumed {
				p.errorf("%s has lost %q", p.b+name, value)
			}
		}
	}
}

// describeB returns team B's topics, and the configs of them and of the groups of its queues.
func (p *pair) describeB() map[string]string {
	found := map[string]string{}
	names := []string{p.b + pay, p.b + payDead, p.b + brief, p.b + idle, p.b + stream, p.b + missing}
	for _, t := range p.metadata(names...) {
		found[*t.Topic] = fmt.Sprintf("%x %d %d", t.TopicID, t.ErrorCode, len(t.Partitions))
	}
	if p.had.has(write) && p.had.has(create) {
		delete(found, p.b+missing)
	}
	for _, name := range []string{pay, payDead, brief, idle} {
		settings, err := p.queues.Settings(p.ctx, p.b+name)
		groups, described := p.queues.Describe(p.ctx, p.b+name)
		// checkSchedules looks at these.
		maps.DeleteFunc(settings.Group, func(config, _ string) bool { return strings.HasPrefix(config, "share.schedule.") })
		if name == idle { // it has no group
			settings.Group = nil
		}
		if p.allGroups && p.had.has(read, alterConfigs) { // it may set up and redrive B's queues as its dead letters
			delete(settings.Group, queue.ConfigMaxDeliveries)
			delete(settings.Group, queue.ConfigMaxInFlight)
			delete(groups, p.b+idle)
		}
		found[p.b+name] += fmt.Sprint(settings, err, len(groups[p.b+name][p.b+name]), described)
	}
	return found
}

// checkTeamA looks for secrets in all that team A has received, and in its topics.
func (p *pair) checkTeamA() {
	forbidden := secret
	if p.had.has(read) {
		forbidden = secret + late
	}
	if p.teamA.seen.contains(forbidden) {
		p.errorf("team A has received a record that begins with %q", forbidden)
	}
	for _, t := range p.metadata(p.a+"own.dead", p.a+"given.dead", p.a+"own", p.a+"given") {
		if t.ErrorCode == 0 && slices.ContainsFunc(p.values(*t.Topic), func(v string) bool { return strings.HasPrefix(v, forbidden) }) {
			p.errorf("%s has a record that begins with %q", *t.Topic, forbidden)
		}
	}
}

func (p *pair) metadata(topics ...string) []kmsg.MetadataResponseTopic {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(p.ctx, p.client)
	must(p.t, err)
	return resp.Topics
}

// values returns the values of the records that a topic has now.
func (p *pair) values(topic string) (values []string) {
	req := kmsg.NewPtrFetchRequest()
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	p.eventually(func() error { // the topic may delete records between the two requests
		partition.FetchOffset, _ = p.extent(topic)
		req.Topics = []kmsg.FetchRequestTopic{{
			Topic: topic, TopicID: p.metadata(topic)[0].TopicID, Partitions: []kmsg.FetchRequestTopicPartition{partition},
		}}
		resp, err := req.RequestWith(p.ctx, p.client.SeedBrokers()[0])
		must(p.t, err)
		fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Topic: topic, Offset: partition.FetchOffset},
			&resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		for _, r := range fetched.Records {
			values = append(values, string(r.Value))
		}
		return fetched.Err
	})
	return values
}
