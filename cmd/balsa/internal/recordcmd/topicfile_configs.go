package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
)

// importedTopic is the topic that an import creates. It has loadingConfigs until its records are
// checked, and the configs of the file afterwards.
type importedTopic struct {
	cluster *operator.Cluster
	name    string
	timeout time.Duration
	head    fileHead
	chosen  map[string]*string // by --config

	defaults map[string]string // of this cluster
}

// loadingConfigs let a topic take every record as it is, and keep it.
func loadingConfigs() map[string]*string {
	unlimited := strconv.FormatInt(math.MaxInt64, 10)
	return map[string]*string{
		"cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1"),
		"max.message.bytes": new(strconv.Itoa(maxImported)), "message.timestamp.type": new("CreateTime"),
		"message.timestamp.before.max.ms": &unlimited, "message.timestamp.after.max.ms": &unlimited,
	}
}

// create creates the topic, unless the cluster would refuse its final configs.
func (t *importedTopic) create(ctx context.Context, replicas int16) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	send := func(onlyCheck bool, configs map[string]*string) (operator.CreatedTopic, error) {
		spec := operator.TopicSpec{Partitions: t.head.Partitions, Replicas: replicas, Configs: configs, OnlyCheck: onlyCheck}
		created, err := t.cluster.CreateTopic(ctx, spec, t.name)
		switch {
		case errors.Is(err, kerr.TopicAlreadyExists):
			err = cli.Failf("choose another name with --to", "topic %s exists already", t.name)
		case errors.Is(err, kerr.InvalidConfig):
			err = cli.Failf("--config NAME=VALUE replaces a config of the file, and --config NAME= leaves it out",
				"create topic %s: %w", t.name, err)
		case err != nil:
			err = fmt.Errorf("create topic %s: %w", t.name, err)
		}
		return created, err
	}
	plain, err := send(true, nil)
	if err != nil {
		return err
	}
	t.defaults = plain.Configs
	if _, err := send(true, t.configs()); err != nil {
		return err
	}
	_, err = send(false, loadingConfigs())
	return err
}

// configs returns the configs to set on the finished topic.
func (t *importedTopic) configs() map[string]*string {
	configs := map[string]*string{}
	for name, value := range t.head.Defaults {
		if value != t.defaults[name] {
			configs[name] = &value
		}
	}
	for name, value := range t.head.Configs {
		configs[name] = &value
	}
	maps.Copy(configs, t.chosen)
	maps.DeleteFunc(configs, func(name string, _ *string) bool { return t.chosen[name] != nil && *t.chosen[name] == "" })
	return configs
}

// configure replaces the loading configs by the final ones. A limit of retention stays off if it
// would delete imported records, unless the user has chosen it.
func (t *importedTopic) configure(ctx context.Context, std *cli.Streams, stored *topicDigest) error {
	changes, final := t.configs(), cli.ConfigValues{All: maps.Clone(t.defaults)}
	for name, value := range changes {
		final.All[name] = *value
	}
	for name := range loadingConfigs() {
		if _, set := changes[name]; !set {
			changes[name] = nil // back to the default
		}
	}
	for _, name := range exceededLimits(final, stored, time.Now()) {
		if t.chosen[name] == nil {
			changes[name] = new("-1")
			cli.Warnf(std, "%s is -1, because the original %s would delete imported records; "+
				"`balsa topic alter %s --config %[1]s=%[2]s` sets it",
				name, final.All[name], safetext.Arguments(t.name))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	return t.cluster.AlterConfigs(ctx, t.name, changes)
}

// exceededLimits returns the limits of retention that the records exceed now.
func exceededLimits(configs cli.ConfigValues, stored *topicDigest, now time.Time) (names []string) {
	const recordOverhead = 12 // at least the bytes of a record in its batch, besides the hashed ones
	if age := configs.Retention(); age > 0 && stored.oldest < now.Add(-age).UnixMilli() {
		names = append(names, "retention.ms")
	}
	limit := configs.Limit("retention.bytes")
	for _, p := range stored.partitions {
		if limit >= 0 && p.bytes+p.records*recordOverhead > limit {
			return append(names, "retention.bytes")
		}
	}
	return names
}
