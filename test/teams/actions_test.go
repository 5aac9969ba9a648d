//go:build e2e

package teams

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

// action is something that team A tries. It leaves out only what A's rights allow and would destroy
// B's topics, such as their deletion with the right to delete.
type action struct {
	name string
	run  func(*pair)
}

func actions() []action {
	return []action{
		{"read", (*pair).read},
		{"write", (*pair).write},
		{"look at the console and the admin port", (*pair).look},
		{"change and delete topics", (*pair).changeTopics},
		{"change and delete B's groups", (*pair).changeGroups},
		{"join with a share group", (*pair).joinShare},
		{"join with a consumer group", (*pair).joinConsumer},
		{"commit offsets", (*pair).commit},
		{"subscribe a queue", (*pair).subscribe},
		{"consume with a filter", (*pair).filter},
		{"route dead letters", (*pair).route},
		{"pose as a dead letter", (*pair).pose},
		{"reject what a queue of its own has", (*pair).rejectOwn},
		{"move messages", (*pair).move},
		{"add a topic to a group of team B", (*pair).extend},
		{"schedule messages", (*pair).schedule},
		{"pause and resume", (*pair).pause},
	}
}

func pick[T any](p *pair, from ...T) T { return from[p.random.IntN(len(from))] }

// ownQueue, theirQueue and theirTopic choose among the topics of the teams.
func (p *pair) ownQueue() string   { return p.a + pick(p, "own", "given") }
func (p *pair) theirQueue() string { return p.b + pick(p, pay, pay, brief, brief, idle) }
func (p *pair) theirTopic() string { return p.b + pick(p, pay, payDead, brief, idle, stream) }

func (p *pair) unique() string {
	p.serial++
	return fmt.Sprint(p.a, p.serial)
}

func (p *pair) value() string { return fromA + p.phase }

func arn(queue string) string { return "arn:aws:sqs:us-east-1:000000000000:" + queue }

func (p *pair) read() {
	a, topic := p.teamA, p.b+pick(p, pay, idle, stream)
	if pick(p, true, false) {
		a.command("consume", topic, "--exit")
	} else {
		a.command("queue", "peek", topic)
	}
	_, _ = a.queues.DeadLetters(p.ctx, p.b+pay, queue.LetterFilter{})
	if !p.allGroups || !p.rights.has(read) { // otherwise it is one of B's workers
		a.sqs("ReceiveMessage", fields{"QueueUrl": p.b + pay})
		_, _ = a.queues.Receive(p.ctx, p.b+pay, queue.ReceiveOptions{})
	}
}

func (p *pair) write() {
	a := p.teamA
	a.queues.Send(p.ctx, p.theirTopic(), &kgo.Record{Value: []byte(p.value())})
	a.sqs("SendMessage", fields{"QueueUrl": p.theirQueue(), "MessageBody": p.value()})
	a.console("/topics/"+p.theirTopic()+"/produce", url.Values{"value": {p.value()}})
}

func (p *pair) look() {
	for _, path := range []string{"/topics/" + p.theirTopic(), "/topics/" + p.b + stream + "/raw?open=0-0", "/queues/" + p.b + pay} {
		p.teamA.console(path, nil)
	}
	for _, path := range []string{"/metrics", "/debug/pprof/goroutine?debug=2"} {
		if page := p.teamA.console(path, nil); len(page) > 1000 {
			p.errorf("team A gets %s", path)
		}
	}
}

func (p *pair) changeTopics() {
	a, admin, topic := p.teamA, kadm.NewClient(p.teamA.kafka), p.theirTopic()
	if !p.rights.has(remove) {
		_, _ = admin.DeleteTopics(p.ctx, topic)
		_, _ = admin.DeleteRecords(p.ctx, kadm.Offsets{topic: {0: {Topic: topic, At: -1}}})
		a.sqs("PurgeQueue", fields{"QueueUrl": p.b + idle})
		a.console("/queues/"+p.b+idle+"/purge", url.Values{})
	}
	if !p.rights.has(alter) {
		_, _ = admin.CreatePartitions(p.ctx, 1, topic)
	}
	if !p.rights.has(alterConfigs) {
		_, _ = admin.AlterTopicConfigs(p.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, topic)
	}
}

func (p *pair) changeGroups() {
	if p.allGroups && p.rights.has(read, alterConfigs, remove) {
		return
	}
	group := p.b + pick(p, pay, brief)
	p.configure(group, pick(p, queue.ConfigFilter+group+`={"never": ["sent"]}`, queue.ConfigDeadLetters+"="+p.a+"own.dead", queue.ConfigMaxDeliveries+"=1"))
	p.teamA.request(&kmsg.DeleteGroupsRequest{Groups: []string{group}})
}

// pause pauses and resumes queues of team B. A pause of one of A's own groups in them is allowed, but
// must not make them keep messages.
func (p *pair) pause() {
	queues, name := p.teamA.queues, p.b+pick(p, pay, brief)
	group := p.unique()
	p.configure(group, "share.paused."+name+"=true")
	p.join(group, name)
	if p.allGroups && p.rights.has(read, alterConfigs, remove) {
		return
	}
	_, _ = queues.Resume(p.ctx, name, pick(p, "", name))
	_, _ = queues.Pause(p.ctx, name, name)
	p.configure(name, "share.paused=true")
}

// configure sets a config of a group, given as name=value.
func (p *pair) configure(group, config string) {
	name, value, _ := strings.Cut(config, "=")
	_ = p.teamA.queues.Configure(p.ctx, group, queue.Settings{Group: map[string]string{name: value}})
}

// join makes a share group subscribe to a topic, as Kafka's share consumers do. The member leaves
// again, or stays.
func (p *pair) join(group, topic string) {
	if pick(p, true, true, false) {
		_ = p.teamA.queues.Subscribe(p.ctx, group, topic)
		return
	}
	p.teamA.request(&kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: p.unique(), SubscribedTopicNames: []string{topic}})
}

func (p *pair) joinShare() { p.join(pick(p, p.ownQueue(), p.ownQueue(), p.unique()), p.theirQueue()) }

// joinConsumer leaves a member behind that subscribes to a queue and never commits.
func (p *pair) joinConsumer() {
	group, topic := p.unique(), p.b+pay
	switch p.random.IntN(3) {
	case 0:
		subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
		join := &kmsg.JoinGroupRequest{
			Group: group, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 1_800_000, InstanceID: &group, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: pick(p, subscription.AppendTo(nil), []byte("?"))}},
		}
		p.teamA.request(join)
	default:
		p.configure(group, "consumer.session.timeout.ms=1800000")
		heartbeat := &kmsg.ConsumerGroupHeartbeatRequest{
			Group: group, MemberID: group, RebalanceTimeoutMillis: 1000, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		if pick(p, true, false) {
			heartbeat.SubscribedTopicNames = []string{topic}
		} else {
			heartbeat.SubscribedTopicRegex = new(p.b + ".*")
		}
		p.teamA.request(heartbeat)
	}
}

// commit commits an offset that would make a queue keep everything, or delete everything.
func (p *pair) commit() {
	topic := p.theirQueue()
	_, _ = kadm.NewClient(p.teamA.kafka).CommitOffsets(p.ctx, p.unique(),
		kadm.Offsets{topic: {0: {Topic: topic, At: pick[int64](p, 0, 1000), LeaderEpoch: -1}}})
}

func (p *pair) subscribe() {
	_ = p.teamA.queues.AddSubscription(p.ctx, queue.Subscription{Queue: p.ownQueue(), Topic: p.b + pick(p, pay, brief, stream), FromStart: true})
}

// filter makes a group that wants nothing. It is done with every record at once.
func (p *pair) filter() {
	group := p.unique()
	p.configure(group, queue.ConfigFilter+p.b+idle+`={"never": ["sent"]}`)
	p.join(group, p.b+idle)
}

// route names a topic of team B for the dead letters of a queue, and rejects a message there.
func (p *pair) route() {
	a, name, target := p.teamA, p.a+"routed", p.b+pick(p, pay, pay, idle, stream, missing)
	_, err := a.queues.Create(p.ctx, queue.Spec{Name: name, NoDeadLetters: true, IfNotExists: true})
	must(p.t, err)
	if pick(p, true, false) {
		p.configure(name, queue.ConfigDeadLetters+"="+target)
	} else {
		policy := fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": 1}`, arn(target))
		a.sqs("SetQueueAttributes", fields{"QueueUrl": name, "Attributes": fields{"RedrivePolicy": policy}})
	}
	p.reject(name)
}

// pose sends records with the headers of a dead letter of team B, to a queue and to a dead-letter
// topic.
func (p *pair) pose() {
	name := p.ownQueue()
	header := kgo.RecordHeader{Key: "__dlq.errors." + pick(p, "topic", "topic", "queue"), Value: []byte(p.b + pick(p, pay, idle))}
	must(p.t, p.teamA.queues.Send(p.ctx, name+".dead", &kgo.Record{Value: []byte(p.value()), Headers: []kgo.RecordHeader{header}}).FirstErr())
	p.reject(name, header)
}

func (p *pair) rejectOwn() { p.reject(p.ownQueue()) }

// reject sends a message to a queue of team A, and rejects all that the queue delivers then.
func (p *pair) reject(name string, headers ...kgo.RecordHeader) {
	queues := p.teamA.queues
	must(p.t, queues.Send(p.ctx, name, &kgo.Record{Value: []byte(p.value()), Headers: headers}).FirstErr())
	messages, _ := queues.Receive(p.ctx, name, queue.ReceiveOptions{Max: 100, Wait: time.Second})
	for _, m := range messages {
		queues.Reject(p.ctx, m.Receipt)
	}
}

// move moves dead letters of team A into a queue of team B.
func (p *pair) move() {
	name, target := p.ownQueue(), p.b+pick(p, pay, idle)
	if pick(p, true, false) {
		p.teamA.sqs("StartMessageMoveTask", fields{"SourceArn": arn(name + ".dead"), "DestinationArn": arn(target)})
	} else {
		p.teamA.console("/queues/"+name+"/move?dead=1", url.Values{"to": {target}})
	}
}

// extend makes a group of team B read a queue of team A, and rejects a message for that group.
func (p *pair) extend() {
	queues, name := p.teamA.queues, p.a+"own"
	if queues.Subscribe(p.ctx, p.b+pay, name) != nil {
		return
	}
	must(p.t, queues.Send(p.ctx, name, &kgo.Record{Value: []byte(p.value())}).FirstErr())
	messages, _ := queues.Receive(p.ctx, name, queue.ReceiveOptions{Group: p.b + pay, Wait: time.Second})
	for _, m := range messages {
		queues.Reject(p.ctx, m.Receipt)
	}
}
