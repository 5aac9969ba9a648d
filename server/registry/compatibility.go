package registry

import (
	"context"
	"errors"
	"fmt"

	"balsa/protocol/rules/schemadef"
	"balsa/server/registry/subjects"
)

// comparison is the check of a new schema against earlier versions. It runs outside the state's lock.
type comparison struct {
	config   subjects.Config
	versions []subjects.Version
}

// faults returns the reasons why a schema is incompatible with the first version that has any.
func (c *call) faults(ctx context.Context, s *sent, with comparison) (all []string, err error) {
	level := with.config.Level
	if !level.Backward() && !level.Forward() {
		return nil, nil
	}
	for _, v := range with.versions {
		c.log.mu.RLock()
		resolved, invalid := c.log.state.Resolve(v.Format, v.Text, v.References)
		c.log.mu.RUnlock()
		err := c.compute(ctx, func() error {
			var old *schemadef.Definition
			if invalid == nil {
				old, invalid = schemadef.Parse(ctx, v.Format, resolved.Sources)
			}
			if invalid != nil {
				all = append(all, fmt.Sprintf("version %d cannot be parsed here: %v", v.Number, invalid))
				return ctx.Err()
			}
			add := func(reader, writer *schemadef.Definition, direction string) {
				for _, fault := range reader.Faults(writer, with.config.Policy) {
					all = append(all, fmt.Sprintf(direction+": %s", v.Number, fault))
				}
			}
			if level.Backward() {
				add(s.definition, old, "the new schema cannot read records of version %d")
			}
			if level.Forward() {
				add(old, s.definition, "version %d cannot read records of the new schema")
			}
			return ctx.Err()
		})
		if err != nil || all != nil {
			return all, err
		}
	}
	return nil, nil
}

type verdict struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitzero"`
}

// checkCompatibility compares with the version of the path, or without one as a registration would.
func (c *call) checkCompatibility(ctx context.Context) (any, error) {
	s, err := c.readSchema(ctx)
	if refusal, ok := errors.AsType[*subjects.Error](err); ok && refusal.Code == subjects.InvalidSchema &&
		c.flag("verbose") {
		return verdict{Messages: []string{refusal.Message}}, nil
	}
	if err != nil {
		return nil, err
	}
	with, err := view(ctx, c.log, func(state *subjects.State) (comparison, error) {
		with := comparison{config: state.Effective(c.subject).Config}
		if c.operand == "" {
			with.versions = state.Predecessors(c.subject, s.Candidate)
			return with, nil
		}
		number, err := c.number()
		if err != nil {
			return with, err
		}
		v, err := state.Version(c.subject, number, false)
		if err == nil {
			with.versions = []subjects.Version{v}
		} else if number == subjects.Latest { // any schema can be the first
			err = nil
		}
		return with, err
	})
	if err != nil {
		return nil, err
	}
	faults, err := c.faults(ctx, s, with)
	answer := verdict{Compatible: faults == nil}
	if c.flag("verbose") {
		answer.Messages = append([]string{}, faults...)
	}
	return answer, err
}
