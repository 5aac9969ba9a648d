package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/safetext"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata"
)

// restoredGroup is a share group that comes back with a topic. The state of its messages is in the
// topic's log. Its configs are set before the topic exists, and it subscribes afterwards.
type restoredGroup struct {
	name     string
	hasState bool
	present  map[string]string // its configs before the restore
	changes  map[string]string // an empty value removes a config
}

// groupNames returns the old names of the groups that may come back. A queue's own group has
// configs before it has a state.
func (w *wanted) groupNames() []string {
	names := w.contents.groups
	if isQueue(w.old) && w.image.GroupConfigs(w.old.Name) != nil && !slices.Contains(names, w.old.Name) {
		return append(slices.Clone(names), w.old.Name)
	}
	return names
}

func isQueue(t *metadata.Topic) bool {
	return t != nil && strings.Contains(t.Configs[queue.ConfigCleanupPolicy], queue.AckPolicy)
}

// planGroups decides the changes to the groups and the schedules of a topic, and lets the brokers
// check them.
func (r *topicRestore) planGroups(ctx context.Context, w *wanted) error {
	for _, old := range w.groupNames() {
		g := &restoredGroup{name: old, hasState: slices.Contains(w.contents.groups, old)}
		if old == w.old.Name && !slices.Contains(w.contents.groups, w.name) {
			g.name = w.name // the nodes rename its state
		}
		comes, err := r.comesBack(ctx, w, old)
		if err == nil && comes {
			err = r.planGroup(ctx, w, old, g)
		}
		switch {
		case kafkaerr.IsDenied(err):
			w.warnf("group %s of %s does not come back, because you may not set it up. Before its workers start, "+
				"create it with its configs: %s",
				g.name, w.name, formatConfigs(w.rulesOf(old)))
		case err != nil:
			return fmt.Errorf("nothing was restored: group %s of %s: %w", g.name, w.name, err)
		case comes:
			w.groups = append(w.groups, g)
		}
	}
	return r.planSchedules(ctx, w)
}

// comesBack reports whether a group is to read the new topic. The group of another queue does so
// only if both have their old names: its workers must not get the messages of a copy.
func (r *topicRestore) comesBack(ctx context.Context, w *wanted, group string) (bool, error) {
	if group == w.old.Name || !isQueue(w.image.Topic(group)) {
		return true, nil
	}
	subscriber, err := r.topicID(ctx, group)
	if err != nil || w.name == w.old.Name && (subscriber != metadata.TopicID{} || r.restores(group) != nil) {
		return true, err
	}
	w.warnf("the subscription of queue %s to %s does not come back: `balsa queue subscribe %s %s` makes it",
		group, w.old.Name, safetext.Flag("--to", w.name), safetext.Arguments(group))
	return false, nil
}

// isRule says whether a config of a group holds for all the topics that it reads.
func isRule(config string) bool {
	return !strings.HasPrefix(config, schedule.ConfigPrefix) && !strings.HasPrefix(config, metadata.ShareFilterPrefix)
}

// rulesOf returns the configs that a group had for the old topic, as the new topic needs them.
func (w *wanted) rulesOf(group string) map[string]string {
	rules := map[string]string{}
	for name, value := range w.image.GroupConfigs(group) {
		if name == metadata.ShareFilterPrefix+w.old.Name {
			rules[metadata.ShareFilterPrefix+w.name] = value
		} else if isRule(name) {
			rules[name] = value
		}
	}
	return rules
}

func (r *topicRestore) planGroup(ctx context.Context, w *wanted, old string, g *restoredGroup) (err error) {
	if g.present, err = r.groupConfigs(ctx, g.name); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	states, err := r.queues.Describe(limited, g.name)
	if err != nil {
		return err
	}
	rules, filter := w.rulesOf(old), metadata.ShareFilterPrefix+w.name
	for name := range g.present {
		if _, had := rules[name]; !had && (isRule(name) || name == filter) {
			rules[name] = ""
		}
	}
	maps.DeleteFunc(rules, func(name, value string) bool { return g.present[name] == value })
	delete(states[g.name], w.name)
	if g.changes = rules; len(states[g.name]) > 0 {
		g.changes = maps.Clone(rules)
		maps.DeleteFunc(g.changes, func(name, _ string) bool { return name != filter })
		if delete(rules, filter); len(rules) > 0 {
			w.warnf("group %s reads other topics too, so it keeps its present configs. For %s it had: %s", g.name,
				w.old.Name, formatConfigs(rules))
		}
	}
	r.checkRoute(w, old, g)
	if old == w.old.Name {
		r.warnOfSubscriptions(w, g)
	}
	return r.alterGroup(ctx, g.name, g.changes, true)
}

// checkRoute leaves out a dead-letter topic whose owner has lost its rights. It pauses the group,
// which would otherwise delete the messages that it gives up.
func (r *topicRestore) checkRoute(w *wanted, old string, g *restoredGroup) {
	target := g.changes[metadata.ConfigDeadLetterTopic]
	if target == "" {
		return
	}
	owner := w.image.RouteOwner(r.latest, old, w.old.Name)
	if !owner.Lapsed {
		if r.isAnother(owner.User) {
			w.warnf("the dead letters of group %s are now written with your rights. "+
				"%s gets the group back with `balsa queue adopt %s %s`",
				g.name, owner.User, safetext.Flag("--group", g.name), safetext.Arguments(w.name))
		}
		return
	}
	rules, overrides := w.rulesOf(old), map[string]string{}
	for name, value := range rules {
		if strings.HasPrefix(name, keylimit.ConfigInFlight+keylimit.For) {
			overrides[name], g.changes[name] = value, "0"
		}
	}
	g.changes[metadata.ConfigDeadLetterTopic], g.changes[keylimit.ConfigInFlight] = "", "0"
	remedy := fmt.Sprintf("run `balsa queue alter %s %s %s %s`", safetext.Flag("--group", g.name),
		safetext.Flag("--dead-letters", target),
		safetext.Flag("--per-key", cmp.Or(rules[keylimit.ConfigInFlight], keylimit.None)), safetext.Arguments(w.name))
	if len(overrides) > 0 {
		remedy += ", and set " + formatConfigs(overrides)
	}
	w.warnf("group %s is paused and has no dead-letter queue: %s named it, and may no longer copy messages there. "+
		"To go on with your rights, %s", g.name, owner.User, remedy)
}

// isAnother says whether a past owner is a user other than the caller.
func (r *topicRestore) isAnother(user acl.Principal) bool {
	return user != acl.Principal{} && user != acl.User(r.ConnectedUser())
}

// warnOfSubscriptions names the other topics that a queue read. Its position in them is in their
// logs, not in the queue's.
func (r *topicRestore) warnOfSubscriptions(w *wanted, own *restoredGroup) {
	configs := w.image.GroupConfigs(w.old.Name)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		topic, isFilter := strings.CutPrefix(name, metadata.ShareFilterPrefix)
		if isFilter && topic != w.old.Name && own.present[name] == "" && r.restores(topic) == nil {
			w.warnf("the subscription of %s to topic %s does not come back: "+
				"`balsa queue subscribe %s %s %s` makes it", w.old.Name, topic,
				safetext.Flag("--to", topic), safetext.Flag("--filter", configs[name]), safetext.Arguments(w.name))
		}
	}
}

func formatConfigs(configs map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if value := configs[name]; value != "" {
			pairs = append(pairs, name+"="+value)
		} else {
			pairs = append(pairs, "no "+name)
		}
	}
	if len(pairs) == 0 {
		return "none"
	}
	return strings.Join(pairs, ", ")
}

func (r *topicRestore) configureGroups(ctx context.Context, w *wanted) error {
	for _, g := range w.groups {
		if err := r.alterGroup(ctx, g.name, g.changes, false); err != nil {
			return fmt.Errorf("set the configs of group %s: %w", g.name, err)
		}
	}
	return nil
}

// resetGroups undoes configureGroups, so that a later queue of the same name inherits nothing.
func (r *topicRestore) resetGroups(ctx context.Context, w *wanted) {
	for _, g := range w.groups {
		before := map[string]string{}
		for name := range g.changes {
			before[name] = g.present[name]
		}
		if err := r.alterGroup(ctx, g.name, before, false); err != nil {
			w.warnf("group %s may keep the configs from the backup: %v", g.name, err)
		}
	}
	r.printWarnings(w)
}

// subscribeGroups makes the coordinators know the groups. A group keeps the state that it has.
func (r *topicRestore) subscribeGroups(ctx context.Context, w *wanted) (failed error) {
	var names []string
	for _, g := range w.groups {
		if !g.hasState {
			continue
		}
		err := r.queues.Subscribe(ctx, g.name, w.name)
		if err == nil {
			names = append(names, g.name)
			continue
		}
		if w.warnOfUnsubscribed([]*restoredGroup{g}, err.Error()); !kafkaerr.IsDenied(err) {
			failed = err
		}
	}
	if slices.Sort(names); len(names) > 0 {
		fmt.Fprintf(r.std.Out, "restored the groups of %s with their rules: %s\n", w.name, strings.Join(names, ", "))
	}
	if len(w.schedules) > 0 {
		fmt.Fprintf(r.std.Out, "restored the schedules of %s: %s; the ticks since the backup are not sent\n", w.name,
			strings.Join(slices.Sorted(maps.Keys(w.schedules)), ", "))
	}
	return failed
}

func (w *wanted) warnOfUnsubscribed(groups []*restoredGroup, why string) {
	for _, g := range groups {
		if g.hasState && isQueue(w.old) {
			w.warnf("group %s has its rules, but is not subscribed to %s: %s. "+
				"`balsa queue create --if-not-exists %s %s` subscribes it",
				g.name, w.name, why, safetext.Flag("--group", g.name), safetext.Arguments(w.name))
		}
	}
}

// groupConfigs returns the configs that a group of the running cluster has set.
func (r *topicRestore) groupConfigs(ctx context.Context, group string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
	}}
	resp, err := req.RequestWith(ctx, r.operated.Client)
	if err != nil {
		return nil, err
	}
	configs := map[string]string{}
	for _, resource := range resp.Resources {
		if err := kafkaerr.FromCode(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return nil, err
		}
		for _, c := range resource.Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
				configs[c.Name] = *c.Value
			}
		}
	}
	return configs, nil
}

// alterGroup sets configs of a group. An empty value removes one.
func (r *topicRestore) alterGroup(ctx context.Context, group string, changes map[string]string, onlyCheck bool) error {
	return r.alterConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, group, changes, onlyCheck)
}

func (r *topicRestore) alterConfigs(
	ctx context.Context, kind kmsg.ConfigResourceType, of string, changes map[string]string, onlyCheck bool,
) error {
	if len(changes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: of}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
		if value := changes[name]; value != "" {
			change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		resource.Configs = append(resource.Configs, change)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly, req.Resources = onlyCheck, append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, r.operated.Client)
	if err != nil || len(resp.Resources) == 0 {
		return err
	}
	return kafkaerr.FromCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
