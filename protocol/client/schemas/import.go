package schemas

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"balsa/protocol/rules/registering"
)

// Copy is the content of a registry.
type Copy struct {
	subjects []copiedSubject
	config   map[string]jsontext.Value // the global one
}

type copiedSubject struct {
	name     string
	versions []registering.Schema
	withheld []int32                   // versions that the registry lists, but does not return
	config   map[string]jsontext.Value // nil: it has none of its own
}

// maxCopyBytes bounds the texts of a Copy. No registry of balsa would hold more by default.
const maxCopyBytes = 1 << 30

// ReadAll reads all subjects, with the versions that are deleted softly: old records still have their ids.
// read counts the versions.
func (a *API) ReadAll(ctx context.Context, read *atomic.Int64) (*Copy, error) {
	names, err := a.Subjects(ctx, true)
	if err != nil {
		return nil, fmt.Errorf("list the subjects: %w", err)
	}
	c := &Copy{subjects: make([]copiedSubject, len(names))}
	if c.config, err = a.config(ctx, ""); err != nil {
		return nil, fmt.Errorf("read the global config: %w", err)
	}
	var size atomic.Int64
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(concurrentCalls)
	for i, name := range names {
		calls.Go(func() error {
			c.subjects[i].name = name
			err := a.readSubject(ctx, &c.subjects[i], func(s *registering.Schema) error {
				if read.Add(1); size.Add(int64(len(s.Schema)+len(s.Metadata)+len(s.RuleSet))) > maxCopyBytes {
					return fmt.Errorf("the schemas have more than %d MiB in all", maxCopyBytes>>20)
				}
				return nil
			})
			if err != nil {
				return fmt.Errorf("read subject %s: %w", name, err)
			}
			return nil
		})
	}
	return c, calls.Wait()
}

// config returns a subject's own config, or nil.
func (a *API) config(ctx context.Context, subject string) (config map[string]jsontext.Value, err error) {
	if err = a.call(ctx, http.MethodGet, configPath(subject), nil, &config); IsRefusal(err, http.StatusNotFound) {
		return nil, nil
	}
	return config, err
}

func (a *API) readSubject(ctx context.Context, b *copiedSubject, count func(*registering.Schema) error) error {
	// In this order, a version that comes meanwhile is not taken for a deleted one.
	all, err := a.Versions(ctx, b.name, true)
	if err != nil {
		return err
	}
	live, err := a.Versions(ctx, b.name, false)
	if err != nil && !IsRefusal(err, sr.ErrSubjectNotFound.Code) {
		return err
	}
	for _, number := range all {
		s, err := a.Version(ctx, b.name, number, true)
		if IsRefusal(err, http.StatusNotFound) { // Apicurio hides a softly deleted version
			b.withheld = append(b.withheld, number)
			continue
		}
		if err = cmp.Or(err, count(&s)); err != nil {
			return fmt.Errorf("version %d: %w", number, err)
		}
		_, isLive := slices.BinarySearch(live, number)
		s.Subject, s.Version, s.Deleted = b.name, number, !isLive
		b.versions = append(b.versions, s)
	}
	b.config, err = a.config(ctx, b.name)
	return err
}

// Imported is the result of Import.
type Imported struct {
	Subjects int       `json:"subjects"`
	Copied   int       `json:"copied"` // versions that are new here, or newly deleted
	Known    int       `json:"known"`  // versions that were here already
	NextID   int64     `json:"next_id"`
	Failed   []Problem `json:"failed"`
	Notes    []Problem `json:"notes"` // configs that have changed, and what differs from the source
}

// Problem concerns a version, or a config if Version is 0.
type Problem struct {
	Subject string `json:"subject"` // empty: the global config
	Version int32  `json:"version,omitzero"`
	Reason  string `json:"reason"`
}

// idGap is the least number of ids that an import leaves to its source. The source may go on to give ids, and
// records may have ids that it has deleted for good.
const idGap = 100_000

// Import stores a Copy in balsa's registry with the same ids and versions. It goes on after a version that is
// refused. done counts the versions.
func (a *API) Import(ctx context.Context, c *Copy, done *atomic.Int64) (*Imported, error) {
	run := &importing{
		API: a, done: done, failed: map[registering.Reference]bool{},
		waiting:  map[registering.Reference]*registering.Schema{},
		Imported: Imported{Subjects: len(c.subjects), Failed: []Problem{}, Notes: []Problem{}},
	}
	var highest int64
	for _, b := range c.subjects {
		for i, s := range b.versions {
			run.waiting[registering.Reference{Subject: s.Subject, Version: s.Version}] = &b.versions[i]
			highest = max(highest, int64(s.ID))
		}
		for _, number := range b.withheld {
			const reason = "The source lists it, but does not return it, so it is neither copied nor compared. " +
				"If it is deleted there, enable it again."
			run.Failed = append(run.Failed, Problem{b.name, number, reason})
			run.failed[registering.Reference{Subject: b.name, Version: number}] = true
		}
	}
	// First, so that a client here gets none of these ids if the import is interrupted.
	if run.NextID = (highest/idGap+2)*idGap + 1; run.NextID > math.MaxInt32-idGap {
		run.NextID = highest + 1
	}
	if err := a.Reserve(ctx, int32(run.NextID-1)); err != nil {
		return nil, err
	}
	err := run.setConfig(ctx, "", c.config)
	for _, b := range c.subjects {
		for _, s := range b.versions {
			if err == nil {
				err = run.version(ctx, s.Subject, s.Version)
			}
		}
		if err == nil {
			err = cmp.Or(run.setConfig(ctx, b.name, b.config), run.noteOwnVersions(ctx, b))
		}
	}
	return &run.Imported, err
}

type importing struct {
	*API
	Imported

	done    *atomic.Int64
	waiting map[registering.Reference]*registering.Schema // by subject and version
	failed  map[registering.Reference]bool                // likewise
}

// version imports a version after its references.
func (r *importing) version(ctx context.Context, subject string, number int32) error {
	key := registering.Reference{Subject: subject, Version: number}
	s := r.waiting[key]
	if s == nil {
		return nil
	}
	delete(r.waiting, key)
	for _, ref := range s.References {
		if err := r.version(ctx, ref.Subject, ref.Version); err != nil {
			return err
		}
		// Here that version may be another schema, and would give this id another meaning.
		if r.failed[registering.Reference{Subject: ref.Subject, Version: ref.Version}] {
			reason := fmt.Sprintf("It refers to version %d of %s, which is not imported.", ref.Version, ref.Subject)
			r.Failed, r.failed[key] = append(r.Failed, Problem{subject, number, reason}), true
			return nil
		}
	}
	var answer registering.Imported
	err := r.call(ctx, http.MethodPost, registering.ImportPath, s, &answer)
	switch r.done.Add(1); {
	case err != nil:
		r.failed[key] = true
		return r.refused(err, subject, number)
	case answer.Changed:
		r.Copied++
	default:
		r.Known++
	}
	return nil
}

// refused records the refusal of one thing, and returns any other error.
func (r *importing) refused(err error, subject string, version int32) error {
	if !IsRefusal(err, http.StatusUnprocessableEntity, http.StatusRequestEntityTooLarge, http.StatusForbidden) {
		return err
	}
	r.Failed = append(r.Failed, Problem{subject, version, err.Error()})
	return nil
}

func (r *importing) note(subject string, version int32, format string, args ...any) {
	r.Notes = append(r.Notes, Problem{subject, version, fmt.Sprintf(format, args...)})
}

// noteOwnVersions names the live versions that the source lacks. They count as the latest, and in checks.
func (r *importing) noteOwnVersions(ctx context.Context, b copiedSubject) error {
	here, err := r.Versions(ctx, b.name, false)
	for _, number := range here {
		if _, has := slices.BinarySearchFunc(b.versions, number, func(s registering.Schema, n int32) int {
			return cmp.Compare(s.Version, n)
		}); !has && !slices.Contains(b.withheld, number) {
			r.note(b.name, number, "only balsa has it; it is kept")
		}
	}
	if IsRefusal(err, http.StatusNotFound, http.StatusForbidden, http.StatusUnprocessableEntity) {
		return nil
	}
	return err
}

func (r *importing) setConfig(ctx context.Context, subject string, config map[string]jsontext.Value) error {
	const level = "compatibilityLevel"
	known := map[string]jsontext.Value{}
	for _, name := range slices.Sorted(maps.Keys(config)) {
		switch value := string(config[name]); {
		case value == "null":
		case slices.Contains([]string{level, "compatibilityPolicy", "compatibilityGroup", "normalize"}, name):
			known[name] = config[name]
		case !slices.Contains([]string{"false", `""`, "{}"}, value):
			r.note(subject, 0, "balsa does not support %s", name)
		}
	}
	before, err := r.config(ctx, subject)
	if err == nil && len(known) > 0 {
		err = r.call(ctx, http.MethodPut, configPath(subject), known, nil)
	}
	switch {
	case err != nil && len(known) > 0:
		return r.refused(err, subject, 0)
	case before == nil || string(before[level]) == string(known[level]):
	case known[level] == nil:
		r.note(subject, 0, "only balsa has the level %s; it is kept", before[level])
	default:
		r.note(subject, 0, "the level changes from %s to %s", before[level], known[level])
	}
	return nil
}
