package backupcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/schedule"
)

// planSchedules sets the schedules of a queue. A copy's schedules are paused while the original
// has them too, or each job would run twice.
func (r *topicRestore) planSchedules(ctx context.Context, w *wanted) error {
	w.schedules = map[string]string{}
	configs := w.image.GroupConfigs(w.old.Name)
	if !isQueue(w.old) || len(configs) == 0 {
		return nil
	}
	original, err := r.groupConfigs(ctx, w.old.Name)
	if kafkaerr.IsDenied(err) {
		original, err = r.latest.GroupConfigs(w.old.Name), nil
	}
	if err != nil {
		return err
	}
	for _, config := range slices.Sorted(maps.Keys(configs)) {
		name, ok := strings.CutPrefix(config, schedule.ConfigPrefix)
		if !ok || w.resumed && w.name == w.old.Name && original[config] != "" {
			continue
		}
		s, err := schedule.Read(configs[config])
		if err != nil {
			return fmt.Errorf("read schedule %s of %s: %w", name, w.old.Name, err)
		}
		owner := w.image.ScheduleOwner(r.latest, w.old.Name, name)
		which := safetext.Flag("--queue", w.name) + " " + safetext.Arguments(name)
		switch {
		case owner.Lapsed:
			s.Paused = true
			w.warnf("schedule %s of %s is paused: %s defined it, and may no longer send to the queue. "+
				"If it is resumed, it sends with your rights",
				name, w.name, owner.User)
		case !s.Paused && w.name != w.old.Name && original[config] != "":
			s.Paused = true
			w.warnf("schedule %s of %s is paused, because %s has it too: `balsa schedule resume %s` starts it",
				name, w.name, w.old.Name, which)
		case r.isAnother(owner.User):
			w.warnf("schedule %s of %s now sends with your rights. %s gets it back with `balsa schedule adopt %s`",
				name, w.name, owner.User, which)
		}
		w.schedules[name] = (&schedule.Stored{Definition: s.Definition, Paused: s.Paused}).String()
	}
	return nil
}

// createSchedules needs the queue. It warns of each schedule that the brokers refuse.
func (r *topicRestore) createSchedules(ctx context.Context, w *wanted) {
	for _, name := range slices.Sorted(maps.Keys(w.schedules)) {
		change := map[string]string{schedule.ConfigPrefix + name: w.schedules[name]}
		if err := r.alterGroup(ctx, w.name, change, false); err != nil {
			w.warnf("schedule %s of %s does not come back: %v. It was %s", name, w.name, err, w.schedules[name])
			delete(w.schedules, name)
		}
	}
}
