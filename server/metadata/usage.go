package metadata

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

// amounts are sizes in the units of package bounds.
type amounts map[bounds.Kind]int64

// entryBytes is the memory of an entry of a map, without its strings. Values count in steps of this
// size, so that a user at a limit can still change a number.
const entryBytes = 64

// configBytes returns the size of a config. A snapshot repeats the resource's name with each one.
func configBytes(resource, name, value string) int64 {
	return int64(entryBytes + len(resource) + len(name) + len(value)/entryBytes*entryBytes)
}

func configsBytes(resource string, configs map[string]string) (n int64) {
	for name, value := range configs {
		n += configBytes(resource, name, value)
	}
	return n
}

// groupAmounts returns the sizes of a group's configs. Each family counts for its own limit, so a
// user with too many overrides can still create a queue.
func groupAmounts(group string, configs map[string]string) amounts {
	a := amounts{}
	for name, value := range configs {
		kind := bounds.GroupConfigs
		if d := groupConfigs.find(name); d != nil && d.bound != 0 {
			kind = d.bound
		}
		if kind == bounds.Schedules {
			a[kind]++
		} else {
			a[kind] += configBytes(group, name, value)
		}
	}
	return a
}

func ownersBytes(group string, owners map[owner.Key]owner.Owner) (n int64) {
	for key, o := range owners {
		n += int64(2*entryBytes + len(group) + len(key.Topic) + len(key.User.Name))
		n += int64(len(o.User.Name)+len(o.Founder.Name)) / entryBytes * entryBytes
	}
	return n
}

func quotaBytes(e QuotaEntity) (n int64) {
	for _, name := range e.parts {
		n += int64(len(name.Name))
	}
	return n + 2*entryBytes
}

// aclCount returns how many ACLs a binding counts for: one, and one more for each KiB of names.
func aclCount(b acl.Binding) int64 { return 1 + int64(len(b.Name)+len(b.Principal)+len(b.Host))>>10 }

// count is aclCount for a token.
func (t *DelegationToken) count() int64 {
	n := len(t.Owner.Name) + len(t.Requester.Name)
	for _, r := range t.Renewers {
		n += len(r.Name) + entryBytes/2
	}
	return 1 + int64(n)>>10
}

// user returns the user for whom a token counts. An administrator may make the access keys of all.
func (t *DelegationToken) user() string {
	if t.IsAccessKey() {
		return bounds.Caller(t.Owner)
	}
	return bounds.Caller(t.Requester)
}

// countAll fills an empty ledger of a kind that usage does not follow. That takes no longer than
// the copy of the map that each change of these things needs.
func (img *Image) countAll(kind bounds.Kind, l *bounds.Ledger) {
	var n int64
	switch kind {
	case bounds.Tokens:
		for _, t := range img.Tokens {
			l.Add(t.user(), t.count())
		}
	case bounds.Routing:
		for size := range img.Routing.Sizes() {
			l.Add(size.User, size.Bytes)
		}
	case bounds.ACLs:
		for b := range img.ACLs.All() {
			n += aclCount(b)
		}
	case bounds.Users:
		n = int64(len(img.SCRAM))
	case bounds.Quotas:
		for entity, quotas := range img.Quotas {
			n += int64(len(quotas)) * quotaBytes(entity)
		}
	case bounds.ClientMetrics:
		for name, configs := range img.ClientMetrics {
			n += configsBytes(name, configs)
		}
	default: // bounds.RequestWork begins at 0
	}
	l.Add("", n)
}

// usage has the ledgers of topics and groups for one image.
type usage struct {
	guard    *bounds.Guard
	acls     *acl.Set // that decide about the users; nil: there are no users
	image    *Image
	ledgers  map[bounds.Kind]*bounds.Ledger
	replicas map[raft.NodeID]*bounds.Ledger
}

// usageOf returns the ledgers for an image. Unless the ACLs have changed, it visits only the topics
// and groups that have changed since the last call.
func (d *Decider) usageOf(img *Image) *usage {
	var acls *acl.Set
	if d.Config.Authorize {
		acls = img.ACLs
	}
	if d.usage == nil || d.usage.acls != acls {
		d.usage = &usage{
			guard: d.Bounds, acls: acls, image: NewImage(),
			ledgers: map[bounds.Kind]*bounds.Ledger{}, replicas: map[raft.NodeID]*bounds.Ledger{},
		}
		for _, kind := range []bounds.Kind{
			bounds.TopicConfigs, bounds.GroupConfigs, bounds.Overrides, bounds.Filters, bounds.Schedules, bounds.Owners,
		} {
			d.usage.ledgers[kind] = d.Bounds.Ledger(kind)
		}
	}
	d.usage.follow(img)
	return d.usage
}

func (u *usage) follow(img *Image) {
	if img == u.image {
		return
	}
	for _, c := range ChangedTopics(u.image, img) {
		u.addTopic(c.Before, -1)
		u.addTopic(c.After, 1)
	}
	names, _ := ChangedNames(u.image, img)
	for _, group := range names {
		u.addGroup(u.image, group, -1)
		u.addGroup(img, group, 1)
	}
	u.image = img
}

func (u *usage) addGroup(img *Image, group string, sign int64) {
	configs, owners := img.GroupConfigs(group), img.Owners(group)
	if len(configs)+len(owners) == 0 {
		return
	}
	user := u.userOf(kmsg.ACLResourceTypeGroup, group)
	for kind, n := range groupAmounts(group, configs) {
		u.ledgers[kind].Add(user, sign*n)
	}
	u.ledgers[bounds.Owners].Add(user, sign*ownersBytes(group, owners))
}

func (u *usage) addTopic(t *Topic, sign int64) {
	if t == nil {
		return
	}
	user := ""
	if !t.Internal() {
		user = u.userOf(kmsg.ACLResourceTypeTopic, t.Name)
	}
	u.ledgers[bounds.TopicConfigs].Add(user, sign*configsBytes("", t.Configs))
	for id, n := range replicasOn(t.Partitions) {
		u.replicasOf(id).Add(user, sign*n)
	}
}

func (u *usage) userOf(kind kmsg.ACLResourceType, name string) string {
	if u.acls == nil {
		return ""
	}
	return u.acls.UserOf(kind, name)
}

// replicasOf returns the ledger of a broker's replicas. checkCapacity sets its limit.
func (u *usage) replicasOf(id raft.NodeID) *bounds.Ledger {
	if u.replicas[id] == nil {
		u.replicas[id] = u.guard.Ledger(bounds.Replicas)
		u.replicas[id].SetLimit(math.MaxInt64)
	}
	return u.replicas[id]
}

// replicasOn counts the replicas of some partitions by broker.
func replicasOn(partitions []Partition) map[raft.NodeID]int64 {
	on := map[raft.NodeID]int64{}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			on[id]++
		}
	}
	return on
}
