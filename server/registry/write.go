package registry

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
	"balsa/server/registry/subjects"
)

func (c *call) lookUp(ctx context.Context) (any, error) {
	s, err := c.readSchema(ctx)
	if err != nil {
		return nil, err
	}
	return c.show(ctx, func(state *subjects.State) (subjects.Version, error) {
		return state.LookUp(c.subject, s.Candidate, c.flag("deleted"))
	})
}

func (c *call) register(ctx context.Context) (any, error) {
	var body registering.Schema
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	// A chosen id may be that of another team's old records. Only the mode IMPORT stores such a schema.
	mayImport := c.need(kmsg.ACLOperationAlter, "")
	s, err := c.parse(ctx, &body, body.ID > 0 && mayImport == nil)
	if err != nil {
		return nil, err
	}
	v, err := c.registerChecked(ctx, s, func() error {
		if s.ID != 0 && mayImport != nil {
			return mayImport
		}
		return c.need(kmsg.ACLOperationWrite, c.subject)
	})
	switch {
	case err != nil:
		return nil, err
	case !c.modern:
		return registering.Schema{ID: v.ID}, nil
	}
	return c.describe(v)
}

var errUnchecked = errors.New("the schema was not compared with these versions yet")

// passed is a comparison without faults.
type passed struct {
	id     int32
	level  subjects.Level
	policy schemadef.Policy
}

// registerChecked decides about a registration, compares the schemas that the decision names, and decides
// again. Meanwhile another version may have come, which is then compared, too. mayChange is asked only for
// a new version.
func (c *call) registerChecked(ctx context.Context, s *sent, mayChange func() error) (v subjects.Version, err error) {
	done := map[passed]bool{}
	var todo comparison
	decide := func(state *subjects.State, e *subjects.Entry) (err error) {
		v, err = state.Register(e, s.Candidate, s.number, func(versions []subjects.Version) error {
			config := state.Effective(c.subject).Config
			todo = comparison{config, slices.DeleteFunc(versions, func(old subjects.Version) bool {
				return done[passed{old.ID, config.Level, config.Policy}]
			})}
			if len(todo.versions) > 0 {
				return errUnchecked
			}
			return nil
		})
		if e.Changes() || errors.Is(err, errUnchecked) {
			if denied := mayChange(); denied != nil {
				return denied
			}
		}
		return err
	}
	if err = c.log.change(ctx, c.subject, decide); !errors.Is(err, errUnchecked) {
		return v, err
	}
	// A user's concurrent versions of one subject would otherwise each be compared with all the others.
	leave, err := c.registering.Enter(ctx, turn{c.caller.Principal, c.subject}, 1)
	if err != nil {
		return v, err
	}
	defer leave()
	for {
		if err := c.log.change(ctx, c.subject, decide); !errors.Is(err, errUnchecked) {
			return v, err
		}
		faults, err := c.faults(ctx, s, todo)
		if err != nil {
			return v, err
		}
		if faults != nil {
			return v, subjects.Incompatible.With(
				"Schema being registered is incompatible with an earlier schema for subject %q (%s): %s.",
				c.subject, todo.config.Level, strings.Join(faults, "; "))
		}
		for _, old := range todo.versions {
			done[passed{old.ID, todo.config.Level, todo.config.Policy}] = true
		}
	}
}

func (c *call) deleteSubject(ctx context.Context) (any, error) {
	var numbers []int32
	err := c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) (err error) {
		numbers, err = s.DeleteSubject(e, c.flag("permanent"))
		return err
	})
	return numbers, err
}

func (c *call) deleteVersion(ctx context.Context) (any, error) {
	asked, err := c.number()
	if err != nil {
		return nil, err
	}
	var number int32
	err = c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) (err error) {
		number, err = s.DeleteVersion(e, asked, c.flag("permanent"))
		return err
	})
	return number, err
}

// importVersion answers registering.ImportPath.
func (c *call) importVersion(ctx context.Context) (_ any, err error) {
	var body registering.Schema
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if body.ID < 1 {
		return nil, subjects.InvalidSchema.With("An import needs a positive id.")
	}
	subject, err := subjectName(body.Subject)
	if err == nil {
		err = c.need(kmsg.ACLOperationWrite, subject)
	}
	if err != nil {
		return nil, err
	}
	s, err := c.parse(ctx, &body, true)
	if err != nil {
		return nil, err
	}
	var answer registering.Imported
	err = c.log.change(ctx, subject, func(state *subjects.State, e *subjects.Entry) error {
		_, err := state.Import(e, s.Candidate, s.number, body.Deleted)
		answer.Changed = e.Changes()
		return err
	})
	return answer, err
}

// reserve answers registering.ReservePath.
func (c *call) reserve(ctx context.Context) (any, error) {
	var body registering.Schema
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	return struct{}{}, c.log.change(ctx, "", func(_ *subjects.State, e *subjects.Entry) error {
		e.Reserve(body.ID)
		return nil
	})
}
