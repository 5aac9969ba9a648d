package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata/owner"
)

// schedulesIn yields the names and the values of the schedules among the configs of a group.
func schedulesIn(configs map[string]string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for config, value := range configs {
			if name, ok := strings.CutPrefix(config, schedule.ConfigPrefix); ok && !yield(name, value) {
				return
			}
		}
	}
}

func isSchedule(config string) bool { return strings.HasPrefix(config, schedule.ConfigPrefix) }

func countSchedules(configs map[string]string) (n int) {
	for range schedulesIn(configs) {
		n++
	}
	return n
}

// stampSchedules takes the configs of a group after a request. It checks the schedules that the
// request changes, and gives them the form in which they are stored.
func (d *Decider) stampSchedules(img *Image, group string, configs map[string]string) *failure {
	before := img.GroupConfigs(group)
	if countSchedules(configs) > max(countSchedules(before), schedule.MaxPerQueue) {
		return failf(kerr.PolicyViolation, "A queue can have %d schedules. Delete some of %s, or use another queue.",
			schedule.MaxPerQueue, group)
	}
	for _, config := range sortedKeys(configs) {
		name, ok := strings.CutPrefix(config, schedule.ConfigPrefix)
		if !ok || has(before, config, configs[config]) {
			continue
		}
		if !d.resolver.IsQueue(img, group) {
			return failf(kerr.InvalidConfig, "A schedule sends to the queue that has its group's name, and there is no queue %s.", group)
		}
		stored, err := d.stampSchedule(img, group, name, configs[config])
		if err != nil {
			return failf(kerr.InvalidConfig, "Invalid value for configuration %.140s: %v", config, err)
		}
		configs[config] = stored.String()
	}
	return nil
}

// stampSchedule returns a schedule after a client has given a value to its config.
func (d *Decider) stampSchedule(img *Image, queue, name, value string) (schedule.Stored, error) {
	asked, err := schedule.ParseRequest(value)
	if err = cmp.Or(schedule.CheckName(name), err); err != nil {
		return schedule.Stored{}, err
	}
	old, err := schedule.Read(img.GroupConfigs(queue)[schedule.ConfigPrefix+name])
	exists := err == nil
	next := old
	if next.Paused = asked.Paused; !asked.Switch {
		if err := cmp.Or(asked.Check(), d.checkPriority(img, queue, asked.Headers)); err != nil {
			return next, err
		}
		next.Definition = asked.Definition
	}
	switch {
	case !exists && asked.Switch:
		return next, errors.New("there is no such schedule to pause or resume")
	case !exists:
		// Without a key it takes partition 0, so that a limit counts all such messages as one key.
		// The limit may be set later, when the partition can no longer change.
		if next.Key != "" {
			next.Partition, _ = img.Placement(queue).Of([]byte(next.Key), nil, nil)
		}
		next.Created = img.Version + 1
	case next.Key != old.Key:
		return next, fmt.Errorf("its key %.80q cannot change, because it chose the partition: delete the schedule and create it again", old.Key)
	}
	if next.Cron != old.Cron || next.Timezone != old.Timezone || old.Paused && !next.Paused {
		next.Since = d.Now().UTC().Truncate(time.Second)
	}
	return next, nil
}

// checkPriority refuses a numeric priority for a queue that has none. The leader does not check ticks.
func (d *Decider) checkPriority(img *Image, queue string, headers map[string]string) error {
	value, ok := headers[priority.Header]
	if !ok {
		return nil
	}
	checker := queueing.HeaderChecker{Ranks: d.resolver.TopicConfig(img, img.Topic(queue)).MaxPriority > 0}
	return checker.Add([]byte(priority.Header), []byte(value))
}

// redefinedSchedules returns the keys of the schedules that are new in after, or have another
// definition than in before. To pause or resume a schedule does not redefine it.
func redefinedSchedules(before, after map[string]string) (keys []owner.Key) {
	for name, value := range schedulesIn(after) {
		earlier := before[schedule.ConfigPrefix+name]
		if value == earlier {
			continue
		}
		old, _ := schedule.Read(earlier) // empty if there was none
		if next, _ := schedule.Read(value); !next.Equal(&old.Definition) {
			keys = append(keys, owner.OfSchedule(name))
		}
	}
	return keys
}

// dropScheduleOwners removes the owners of the schedules that are not among the configs.
func dropScheduleOwners(owners map[owner.Key]owner.Owner, configs map[string]string) {
	maps.DeleteFunc(owners, func(key owner.Key, _ owner.Owner) bool {
		return key.Kind == owner.Schedule && configs[schedule.ConfigPrefix+key.Topic] == ""
	})
}

// deleteSchedules returns the records that delete the schedules of a queue, with their owners. A
// later queue of the same name must not inherit them.
func (img *Image) deleteSchedules(queue string) []Record {
	group := resource{scope: ScopeGroup, group: queue, set: img.GroupConfigs(queue)}
	configs, owners := maps.Clone(group.set), maps.Clone(img.Owners(queue))
	maps.DeleteFunc(configs, func(name, _ string) bool { return isSchedule(name) })
	dropScheduleOwners(owners, configs)
	return append(group.changes(configs), ownerRecords(queue, img.Owners(queue), owners)...)
}
