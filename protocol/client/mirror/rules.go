package mirror

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"
)

// rules are the configs of a source's topic that govern its compaction.
type rules struct {
	compacted  bool          // by cleanup.policy
	lag        time.Duration // min.compaction.lag.ms
	tombstones time.Duration // delete.retention.ms
}

var ruleNames = []string{"cleanup.policy", "min.compaction.lag.ms", "delete.retention.ms"}

func (c topicConfigs) rules() rules {
	policy := c.values["cleanup.policy"].Value
	return rules{
		compacted:  policy != nil && strings.Contains(*policy, "compact"),
		lag:        c.duration("min.compaction.lag.ms", 0),
		tombstones: c.duration("delete.retention.ms", 24*time.Hour),
	}
}

// duration returns a config in milliseconds, or its default if the source does not have it.
func (c topicConfigs) duration(name string, byDefault time.Duration) time.Duration {
	if text := c.values[name].Value; text != nil {
		if ms, err := strconv.ParseInt(*text, 10, 64); err == nil {
			return time.Duration(min(ms, century.Milliseconds())) * time.Millisecond
		}
	}
	return byDefault
}

// keepsMore says whether compaction keeps some record longer than it does with other rules.
func (r rules) keepsMore(other rules) bool {
	return other.compacted && (!r.compacted || r.lag > other.lag || r.tombstones > other.tombstones)
}

var errNewRules = errors.New("the source's configs of compaction have changed, and must be copied first")

// confirmRules fails the writes to compacted mirrors whose source now keeps more. A mirror compacts by
// itself, so with outdated rules it would remove records that the source keeps. Other differences do no
// harm, and may last: each broker of the source has its own defaults.
func (l *lane) confirmRules(ctx context.Context, writes []*write) {
	var compacted []*topic
	for same := range byTopic(writes) {
		if t := same[0].topic; t.rules.compacted {
			compacted = append(compacted, t)
		}
	}
	if len(compacted) == 0 {
		return
	}
	all := readConfigs(ctx, l.broker, compacted, ruleNames...)
	for _, w := range writes {
		switch configs, asked := all[w.topic.name]; {
		case !asked:
		case configs.err != nil:
			l.fail(w.cursor, atSource(configs.err))
		case configs.rules().keepsMore(w.topic.rules):
			l.fail(w.cursor, errNewRules)
		}
	}
}

// awaitsRules says whether a lane has found the rules of a topic outdated.
func (t *topic) awaitsRules() bool {
	return t.some(func(k known) bool { return k.problem != nil && errors.Is(k.problem.err, errNewRules) })
}
