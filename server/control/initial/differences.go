package initial

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// compareTopic warns of each setting in which an existing topic differs from the configuration.
func (s *startup) compareTopic(wanted *Topic, t *metadata.Topic) {
	count := func(setting string, have, want int) {
		if want > 0 && have != want {
			d := queue.Difference{Setting: setting, Have: strconv.Itoa(have), Want: strconv.Itoa(want)}
			s.warnOfDifference(topicKind, t.Name, d, topicRemedy(t.Name, d))
		}
	}
	count("partitions", len(t.Partitions), int(wanted.Partitions))
	count("replicas", len(t.Partitions[0].Replicas), int(wanted.Replicas))
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.SetVersion(req.MaxVersion())
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name},
	}
	for _, config := range s.Resolver.DescribeConfigs(s.Image(), req).Resources[0].Configs {
		if config.Value == nil {
			continue
		}
		want, named := wanted.Configs[config.Name]
		_, set := t.Configs[config.Name]
		d := queue.Difference{Setting: config.Name, Have: *config.Value, Want: want}
		d.Configs = []string{config.Name + "=" + want}
		switch {
		case named && !strings.EqualFold(strings.ReplaceAll(want, " ", ""), strings.ReplaceAll(d.Have, " ", "")):
			s.warnOfDifference(topicKind, t.Name, d, topicRemedy(t.Name, d))
		case !named && set && !strings.HasPrefix(config.Name, "balsa.") &&
			!strings.HasSuffix(config.Name, ".throttled.replicas"):
			d.Want = "the default"
			s.warnOfDifference(topicKind, t.Name, d,
				"balsa topic alter --delete-config "+config.Name+" "+safetext.Arguments(t.Name))
		}
	}
}

// compareQueue warns of each setting in which an existing queue differs from the configuration.
func (s *startup) compareQueue(ctx context.Context, spec *queue.Spec) error {
	for i, group := range groupsOf(spec) {
		differences, err := s.Queues.Differences(ctx, s.withDefaults(*spec, group))
		if err != nil {
			return err
		}
		for _, d := range differences {
			switch changed, err := s.keepDeadLetters(ctx, spec, d); {
			case err != nil:
				return err
			case changed:
			case d.Applied:
				s.warnOfDifference(queueKind, spec.Name, d, groupRemedy(spec, d))
			case i == 0: // the topic is the same for all groups
				s.warnOfDifference(queueKind, spec.Name, d, topicRemedy(spec.Name, d))
			}
		}
	}
	return nil
}

// withDefaults returns a spec for one of its groups. It asks for the default of each option that the
// cluster has and the configuration lacks, so that an option that was taken out is a difference, too.
func (s *startup) withDefaults(spec queue.Spec, group string) queue.Spec {
	image, empty := s.Image(), metadata.NewImage()
	set := image.GroupConfigs(group)
	ofTopic, ofGroup := map[string]string{}, map[string]string{}
	if spec.TTL == 0 && !strings.Contains(spec.Configs[queue.ConfigCleanupPolicy], "delete") {
		ofTopic[queue.ConfigRetention] = "-1"
	}
	if !spec.Unique {
		ofTopic[queue.ConfigUntil] = "window"
	}
	if !spec.Unique && spec.Deduplicate == "" {
		ofTopic[queue.ConfigDeduplication] = "none"
	} else if !spec.Unique && spec.Window == 0 {
		ofTopic[queue.ConfigWindow] = "300000"
	}
	// A group has its configs for all its queues, so any of those may name an option.
	sharing := slices.DeleteFunc(slices.Clone(s.initial.Queues), func(q queue.Spec) bool {
		return !slices.Contains(groupsOf(&q), group)
	})
	for config, names := range map[string]func(queue.Spec) bool{
		queue.ConfigVisibility:         func(q queue.Spec) bool { return q.Visibility > 0 },
		queue.ConfigMaxDeliveries:      func(q queue.Spec) bool { return q.MaxDeliveries > 0 },
		queue.ConfigMaxInFlight:        func(q queue.Spec) bool { return q.MaxInFlight > 0 },
		queue.ConfigOrdering:           func(q queue.Spec) bool { return q.Ordered },
		keylimit.ConfigFair:            func(q queue.Spec) bool { return q.Fair },
		keylimit.ConfigInFlight:        func(q queue.Spec) bool { return q.PerKey != "" },
		keylimit.ConfigRate:            func(q queue.Spec) bool { return q.Rate != "" },
		queue.ConfigFilter + spec.Name: func(queue.Spec) bool { return spec.Filter != "" },
	} {
		if _, has := set[config]; has && !slices.ContainsFunc(sharing, names) {
			ofGroup[config] = ""
		}
	}
	if len(s.Resolver.DeadLetterSources(image)[group]) > 0 {
		delete(ofGroup, queue.ConfigMaxDeliveries) // a dead-letter queue has another default
	}
	defaults := s.Resolver.ShareConfig(empty, group, true)
	for config, value := range map[string]int64{
		queue.ConfigVisibility:    defaults.LockDuration.Milliseconds(),
		queue.ConfigMaxDeliveries: int64(defaults.DeliveryLimit),
		queue.ConfigMaxInFlight:   int64(defaults.MaxLocks),
	} {
		if _, unnamed := ofGroup[config]; unnamed {
			ofGroup[config] = strconv.FormatInt(value, 10)
		}
	}
	switch {
	case len(sharing) > 1 || spec.DeadLetters != "":
	case spec.NoDeadLetters:
		ofGroup[queue.ConfigDeadLetters] = ""
	case !strings.HasSuffix(set[queue.ConfigDeadLetters], queue.DeadLetterSuffix) &&
		!strings.HasSuffix(spec.Name, queue.DeadLetterSuffix):
		spec.DeadLetters = spec.Name + queue.DeadLetterSuffix
	}
	impliedTopic, impliedGroup := queueing.ImpliedConfigs(spec.Name)
	if spec.Deduplicate == "" {
		maps.Copy(ofTopic, impliedTopic)
	}
	if group == spec.Name {
		maps.Copy(ofGroup, impliedGroup)
	}
	maps.Copy(ofTopic, spec.Configs)
	maps.Copy(ofGroup, spec.GroupConfigs)
	spec.Groups, spec.Configs, spec.GroupConfigs = []string{group}, ofTopic, ofGroup
	return spec
}

func (s *startup) warnOfDifference(kind, name string, d queue.Difference, command string) {
	s.Logger.Warn("a topic or queue differs from the configuration, and stays as it is",
		kind, name, "difference", d.String(), "remedy", command)
}

// groupRemedy returns the command that gives a group of a queue the wanted value.
func groupRemedy(spec *queue.Spec, d queue.Difference) string {
	words := []string{"balsa queue create --if-not-exists"}
	if d.Group != spec.Name {
		words = append(words, safetext.Flag("--group", d.Group))
	}
	if spec.NoDeadLetters { // or the command would set them up
		words = append(words, "--no-dead-letters")
	}
	if d.Setting != "group" && (d.Setting != "dead-letters" || !spec.NoDeadLetters) {
		words = append(words, "--"+d.Setting+"="+safetext.Word(d.Want))
	}
	return strings.Join(append(words, safetext.Arguments(spec.Name)), " ")
}

// topicRemedy returns the command that gives a topic the wanted value.
func topicRemedy(topic string, d queue.Difference) string {
	if command, ok := operator.TopicRemedy(topic, d); ok {
		return command
	}
	return "partitions cannot be removed: put " + d.Have + " into the configuration"
}
