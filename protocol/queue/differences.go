package queue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Difference is a setting in which an existing queue differs from a Spec.
type Difference struct {
	// Setting is the name of the flag of `balsa queue create`, such as fair or ttl, or else of a config.
	Setting string `json:"setting"`
	Group   string `json:"group,omitempty"` // empty: a setting of the queue's topic
	// Have and Want are the values of the queue and the Spec, as people write them. Have is "unknown"
	// if the client may not see it.
	Have string `json:"have"`
	Want string `json:"want"`
	// Applied says that Create with IfNotExists sets the value. It does so for the settings of groups.
	Applied bool `json:"applied"`
	// Configs are the configs of the topic that would set the value, as NAME=VALUE.
	Configs []string `json:"configs,omitempty"`
	// ByPolicy says that Have comes from a policy of AMQP. Only Change sets it.
	ByPolicy bool `json:"-"`
}

// String returns a text such as "rate of group jobs is 10/1s, not 5/1s".
func (d Difference) String() string {
	switch {
	case d.Setting == "group":
		return "group " + d.Group + " is missing"
	case d.Group != "":
		return fmt.Sprintf("%s of group %s is %s, not %s", d.Setting, d.Group, d.Have, d.Want)
	}
	return fmt.Sprintf("%s is %s, not %s", d.Setting, d.Have, d.Want)
}

// Differences compares an existing queue with a spec, and changes nothing. Fields that are zero are
// not compared, but Groups and DeadLetters have the defaults of Create. Groups whose configs the client
// may not see are left out. Errors: *NotFoundError, *NotQueueError, *AmbiguousError.
func (q *Queues) Differences(ctx context.Context, spec Spec) ([]Difference, error) {
	t, err := q.queue(ctx, spec.Name)
	if err != nil {
		return nil, err
	}
	c, err := q.newCreation(ctx, spec)
	if err != nil {
		return nil, err
	}
	ofTopic, err := c.topicDifferences(ctx, t)
	if err != nil {
		return nil, err
	}
	ofGroups, err := c.groupDifferences(ctx)
	return append(ofTopic, ofGroups...), err
}

func (c *creation) topicDifferences(ctx context.Context, t topic) (found []Difference, err error) {
	count := func(setting string, have, want int) {
		if want > 0 && have != want {
			found = append(found, Difference{Setting: setting, Have: strconv.Itoa(have), Want: strconv.Itoa(want)})
		}
	}
	count("partitions", len(t.partitions), int(c.spec.Partitions))
	count("replicas", t.replicas(), int(c.spec.Replicas))
	want := c.spec.deduplication()
	if c.spec.Window > 0 {
		want[ConfigUntil] = untilWindow
	}
	if c.spec.TTL > 0 {
		want[ConfigRetention] = strconv.FormatInt(c.spec.TTL.Milliseconds(), 10)
	}
	if maps.Copy(want, c.spec.Configs); len(want) == 0 {
		return found, nil
	}
	all, err := c.configs(ctx, kmsg.ConfigResourceTypeTopic, []string{t.name})
	if err != nil {
		return nil, err
	}
	have, visible := all[t.name]
	expiring := expires(have[ConfigCleanupPolicy])
	if visible && !expiring {
		have[ConfigRetention] = "-1"
	}
	if c.spec.Unique && c.spec.Deduplicate == "" && have[ConfigDeduplication] == DeduplicateContent {
		delete(want, ConfigDeduplication) // Unique asks for either kind
	}
	for _, config := range slices.Sorted(maps.Keys(want)) {
		d := compare(config, have[config], want[config])
		d.Configs = []string{config + "=" + want[config]}
		if config == ConfigRetention && !expiring && c.spec.TTL > 0 {
			d.Configs = append(d.Configs, ConfigCleanupPolicy+"="+c.policy())
		}
		if !visible {
			d.Have = "unknown"
		}
		if d.Have != d.Want {
			found = append(found, d)
		}
	}
	return found, nil
}

func (c *creation) groupDifferences(ctx context.Context) (found []Difference, err error) {
	all, err := c.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, c.spec.Groups)
	if err != nil {
		return nil, err
	}
	described, err := c.Describe(ctx, slices.Sorted(maps.Keys(all))...)
	if err != nil {
		return nil, err
	}
	readers := shareGroups(described).of(c.spec.Name)
	for _, group := range slices.Sorted(maps.Keys(all)) {
		if !slices.Contains(readers, group) {
			found = append(found, Difference{Setting: "group", Group: group, Have: "none", Want: group, Applied: true})
			continue
		}
		want := c.groupConfigs(group)
		for _, config := range slices.Sorted(maps.Keys(want)) {
			if d := compare(config, all[group][config], want[config]); d.Have != d.Want {
				d.Group, d.Applied = group, true
				found = append(found, d)
			}
		}
	}
	return found, nil
}

// compare names a config, and writes two of its values in one spelling.
func compare(config, have, want string) Difference {
	setting, have := spell(config, have)
	_, want = spell(config, want)
	return Difference{Setting: setting, Have: have, Want: want}
}
