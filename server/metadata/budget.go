package metadata

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/server/metadata/owner"
)

// budget checks the items of one request against the limits of package bounds. An item that is
// accepted counts for the later ones.
type budget struct {
	decider *Decider
	image   *Image
	counted map[bounds.Kind]*bounds.Ledger // the kinds of Image.countAll
	taken   []charge
	grows   bool // an accepted item adds something
}

// charge is a change of a user's amount.
type charge struct {
	ledger *bounds.Ledger
	user   string
	n      int64
}

func (d *Decider) newBudget(img *Image) *budget {
	return &budget{decider: d, image: img, counted: map[bounds.Kind]*bounds.Ledger{}}
}

// release takes all charges back. The ledgers learn of a decision from the image that has it.
func (b *budget) release() {
	for _, c := range b.taken {
		c.ledger.Add(c.user, -c.n)
	}
}

// take accepts all charges of an item, or none.
func (b *budget) take(charges ...charge) *failure {
	for _, c := range charges {
		if err := c.ledger.Check(c.user, c.n); err != nil {
			return failf(kerr.PolicyViolation, "%v", err)
		}
	}
	for _, c := range charges {
		c.ledger.Add(c.user, c.n)
		b.grows = b.grows || c.n > 0
	}
	b.taken = append(b.taken, charges...)
	return nil
}

// ledger returns the ledger of a kind of Image.countAll.
func (b *budget) ledger(kind bounds.Kind) *bounds.Ledger {
	if b.counted[kind] == nil {
		b.counted[kind] = b.decider.Bounds.Ledger(kind)
		b.image.countAll(kind, b.counted[kind])
	}
	return b.counted[kind]
}

// takeUndivided is take for something that only administrators can add.
func (b *budget) takeUndivided(kind bounds.Kind, n int64) *failure {
	if n == 0 {
		return nil
	}
	return b.take(charge{b.ledger(kind), "", n})
}

// The cost of checks, in the unit of bounds.RequestWork: the time for one byte of a config.
const (
	topicWork     = 512
	partitionWork = 256
	scheduleWork  = 4 << 10
)

// work refuses an item whose checks would make the request hold the controller for too long. The
// cost is an estimate and not a time, so a slow machine refuses no more than a fast one.
func (b *budget) work(n int64) *failure {
	if err := b.ledger(bounds.RequestWork).Take("", n); err != nil {
		return failf(kerr.PolicyViolation, "%v", err)
	}
	return nil
}

// workOnConfigs is work for a resource's configs before and after a request. The first resource can
// always lose configs, however many it has.
func (b *budget) workOnConfigs(before, after map[string]string) *failure {
	changed := int64(1)
	for name, value := range after {
		if !has(before, name, value) {
			changed += int64(entryBytes + len(name) + len(value))
			if isSchedule(name) {
				changed += scheduleWork
			}
		}
	}
	f := b.work(changed)
	b.ledger(bounds.RequestWork).Add("", int64(len(before))*entryBytes)
	return f
}

// takeConfigs accepts the new configs of a resource, and for a group its new owners.
func (b *budget) takeConfigs(res *resource, configs map[string]string, owners map[owner.Key]owner.Owner) *failure {
	switch res.scope {
	case ScopeTopic:
		return b.take(b.topicConfigs(res.topic.Name, res.set, configs))
	case ScopeClientMetrics:
		return b.takeUndivided(bounds.ClientMetrics, configsBytes(res.metric, configs)-configsBytes(res.metric, res.set))
	case ScopeGroup:
		return b.takeGroup(res.group, configs, owners)
	default: // each broker has a fixed list of configs
		return nil
	}
}

func (b *budget) topicConfigs(topic string, before, after map[string]string) charge {
	u := b.decider.usageOf(b.image)
	growth := configsBytes("", after) - configsBytes("", before)
	return charge{u.ledgers[bounds.TopicConfigs], u.userOf(kmsg.ACLResourceTypeTopic, topic), growth}
}

func (b *budget) takeGroup(group string, configs map[string]string, owners map[owner.Key]owner.Owner) *failure {
	growth := groupAmounts(group, configs)
	for kind, n := range groupAmounts(group, b.image.GroupConfigs(group)) {
		growth[kind] -= n
	}
	growth[bounds.Owners] = ownersBytes(group, owners) - ownersBytes(group, b.image.Owners(group))
	u := b.decider.usageOf(b.image)
	user := u.userOf(kmsg.ACLResourceTypeGroup, group)
	var charges []charge
	for _, kind := range slices.Sorted(maps.Keys(growth)) {
		charges = append(charges, charge{u.ledgers[kind], user, growth[kind]})
	}
	return b.take(charges...)
}
