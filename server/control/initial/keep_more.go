package initial

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/server/metadata"
)

// Control sends a request to the controller.
type Control func(context.Context, kmsg.Request) (kmsg.Response, error)

// KeepMore gives existing topics and queues the configs in which wanted keeps more than they do. Call it before
// the node deletes records. If the controller refuses a change, the node must not run.
func KeepMore(ctx context.Context, wanted *Wanted, c Config, control Control) error {
	configs := map[string]map[string]string{}
	for _, t := range wanted.Topics {
		configs[t.Name] = t.Configs
	}
	for i := range wanted.Queues {
		configs[wanted.Queues[i].Name] = topicConfigs(&wanted.Queues[i])
	}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		var err error
		for again := true; again; again = err != nil && queue.Temporary(err) && sleep(ctx) {
			err = keepMore(ctx, c, name, configs[name], control)
		}
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("cannot let %s keep as much as the configuration asks for: %w", name, err)
		}
	}
	return nil
}

// topicConfigs returns the configs that a spec names for its topic.
func topicConfigs(spec *queue.Spec) map[string]string {
	configs := map[string]string{}
	for name, d := range map[string]time.Duration{queue.ConfigRetention: spec.TTL, queue.ConfigWindow: spec.Window} {
		if d > 0 {
			configs[name] = strconv.FormatInt(d.Milliseconds(), 10)
		}
	}
	maps.Copy(configs, spec.Configs)
	return configs
}

func keepMore(ctx context.Context, c Config, name string, wanted map[string]string, control Control) error {
	image := c.Image()
	t := image.Topic(name)
	if t == nil {
		return nil
	}
	changes := c.Resolver.KeepMore(image, t, wanted)
	if len(changes) == 0 {
		return nil
	}
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, name
	var said []string
	for _, config := range slices.Sorted(maps.Keys(changes)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: config, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(changes[config]),
		})
		said = append(said, config+"="+changes[config])
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	answer, err := control(ctx, req)
	if resp, ok := answer.(*kmsg.IncrementalAlterConfigsResponse); ok && err == nil {
		err = kafkaerr.FromCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if err == nil {
		c.Logger.Info("changed a topic or queue, because the configuration keeps more",
			"name", name, "configs", strings.Join(said, " "))
	}
	return err
}

// keepDeadLetters gives the groups of an existing queue more deliveries, or a dead-letter queue in place of
// none, if a difference asks for that. It reports whether it has.
func (s *startup) keepDeadLetters(ctx context.Context, spec *queue.Spec, d queue.Difference) (bool, error) {
	change := queue.Spec{Name: spec.Name, Groups: []string{d.Group}, IfNotExists: true}
	image := s.Image()
	hasLetters := image.GroupConfigs(d.Group)[metadata.ConfigDeadLetterTopic] != ""
	switch limit := int(s.Resolver.ShareConfig(image, d.Group, true).DeliveryLimit); {
	case d.Setting == "max-deliveries" && limit > 0 && spec.MaxDeliveries > limit:
		change.MaxDeliveries, change.NoDeadLetters = spec.MaxDeliveries, !hasLetters
	case d.Setting == "dead-letters" && !hasLetters && !spec.NoDeadLetters:
		change.DeadLetters = spec.DeadLetters
	default:
		return false, nil
	}
	_, err := s.Queues.Create(ctx, change)
	if err == nil {
		s.Logger.Info("changed a topic or queue, because the configuration keeps more",
			"name", spec.Name, "group", d.Group, d.Setting, d.Want)
	}
	return err == nil, err
}
