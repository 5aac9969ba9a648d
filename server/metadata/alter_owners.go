package metadata

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata/owner"
)

const (
	// maxOwned bounds the holds, workers, routes and schedules of one group.
	maxOwned = 20_000
	// maxHolds bounds the holds of a user who is no super user, and maxEarlyHolds those of them on
	// topics that do not exist.
	maxHolds      = 50_000
	maxEarlyHolds = 1000
)

// nextOwners returns the owners of a group after a request about its configs. tags are those of the
// group's resource in the request, and configs are the configs after it.
func (img *Image) nextOwners(
	group string, configs map[string]string, tags *kmsg.Tags,
) (map[owner.Key]owner.Owner, *failure) {
	edit, err := owner.EditIn(tags)
	if err != nil {
		return nil, failf(kerr.InvalidRequest, "%v", err)
	}
	before := img.Owners(group)
	after := map[owner.Key]owner.Owner{}
	maps.Copy(after, before)
	route := configs[ConfigDeadLetterTopic]
	rerouted := route != img.GroupConfigs(group)[ConfigDeadLetterTopic]
	redefined := redefinedSchedules(img.GroupConfigs(group), configs)
	for _, key := range redefined {
		delete(after, key) // without an edit, it has no owner
	}
	if edit != nil {
		if f := img.checkHolds(edit, before); f != nil {
			return nil, f
		}
		if rerouted {
			edit.Begin = append(edit.Begin, owner.TheRoute())
		}
		edit.Begin = append(edit.Begin, redefined...)
		edit.By.Since = img.Version + 1
		applyEdit(after, edit)
	}
	if route == "" || rerouted && edit == nil {
		delete(after, owner.TheRoute())
	}
	dropScheduleOwners(after, configs)
	if len(after) > max(maxOwned, len(before)) {
		return nil, failf(kerr.PolicyViolation, "Group %s would have more than %d topics and workers.", group, maxOwned)
	}
	return after, nil
}

// checkHolds refuses new holds of a user who would have too many. owners are those of the group.
func (img *Image) checkHolds(edit *owner.Edit, owners map[owner.Key]owner.Owner) *failure {
	if len(edit.Begin) == 0 || edit.By.Super {
		return nil
	}
	all, early := 0, 0
	count := func(key owner.Key) {
		if all++; img.Topic(key.Topic) == nil {
			early++
		}
	}
	for _, key := range edit.Begin {
		if owners[key].User != edit.By.User {
			count(key)
		}
	}
	addsEarly := early > 0
	for _, others := range img.AllOwners() {
		for key, o := range others {
			if key.Kind == owner.Hold && o.User == edit.By.User {
				count(key)
			}
		}
	}
	if all > maxHolds || addsEarly && early > maxEarlyHolds {
		return failf(kerr.PolicyViolation, "The groups of a user may subscribe to %d topics together, of which %d need not exist.",
			maxHolds, maxEarlyHolds)
	}
	return nil
}

// applyEdit changes the owners of a group. A hold loses its workers when it gets a new owner,
// because they may be left from an earlier hold on the same topic.
func applyEdit(owners map[owner.Key]owner.Owner, edit *owner.Edit) {
	withoutWorkers := map[string]bool{} // by topic
	for _, key := range edit.Forget {
		if owners[key].Since <= edit.Seen {
			delete(owners, key)
			withoutWorkers[key.Topic] = true
		}
	}
	for _, key := range edit.Begin {
		owners[key] = owner.Owner{Founder: edit.By.User}
	}
	for _, key := range slices.Concat(edit.Begin, edit.Take) {
		next := edit.By
		next.Founder = owners[key].Founder
		switch _, held := owners[owner.HoldOn(key.Topic)]; {
		case key.Kind == owner.Hold:
			next.Founder, withoutWorkers[key.Topic] = cmp.Or(next.Founder, next.User), true
		case key.Kind == owner.Worker && !held:
			continue
		}
		owners[key] = next
	}
	maps.DeleteFunc(owners, func(key owner.Key, _ owner.Owner) bool {
		return key.Kind == owner.Worker && withoutWorkers[key.Topic]
	})
}

// ownerRecords returns the records that turn the owners of a group from before into after.
func ownerRecords(group string, before, after map[owner.Key]owner.Owner) (records []Record) {
	for _, key := range slices.SortedFunc(maps.Keys(before), owner.Key.Compare) {
		if _, kept := after[key]; !kept {
			records = append(records, ownerChanged{group: group, key: key})
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(after), owner.Key.Compare) {
		if o := after[key]; o != before[key] {
			records = append(records, ownerChanged{group: group, key: key, owner: &o})
		}
	}
	return records
}

// disown returns the records that mark deleted users wherever they are owners. ACLs outlive their
// user, so the broker would otherwise go on acting for it. It does go on for a super user, whose
// schedules are marked only to be reported.
func (img *Image) disown(deleted map[acl.Principal]bool) (records []Record) {
	if len(deleted) == 0 {
		return nil
	}
	for group := range img.AllOwners() {
		changed := map[owner.Key]owner.Owner{}
		for key, o := range img.Owners(group) {
			if deleted[o.User] && (!o.Super || key.Kind == owner.Schedule) && !o.Deleted {
				o.Deleted = true
				changed[key] = o
			}
		}
		records = append(records, ownerRecords(group, nil, changed)...)
	}
	return append(records, routingRecords(img.Routing.Disown(deleted))...)
}
