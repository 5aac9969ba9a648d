package subjects

import (
	"fmt"
)

// DeleteVersion deletes a version of the entry's subject softly, or for good if it was deleted softly before.
// It returns the version's number.
func (s *State) DeleteVersion(e *Entry, number int32, permanent bool) (int32, error) {
	b, err := s.subject(e.Subject, true)
	if err != nil {
		return 0, err
	}
	if number == Latest && permanent {
		number = b.latest(true).number
	}
	v, err := s.version(e.Subject, number, true)
	switch {
	case err != nil:
		return 0, err
	case v.deleted && !permanent:
		return 0, VersionDeleted.With(
			"Subject '%s' Version %d was soft deleted. Set permanent=true to delete permanently.",
			e.Subject, v.number)
	case !v.deleted && permanent:
		return 0, VersionNotSoftDeleted.With(
			"Subject '%s' Version %d must be soft deleted before a permanent deletion.",
			e.Subject, v.number)
	}
	return v.number, s.delete(e, []*version{v}, permanent)
}

// DeleteSubject is DeleteVersion for all versions of the entry's subject. It returns their numbers.
func (s *State) DeleteSubject(e *Entry, permanent bool) (numbers []int32, err error) {
	b, err := s.subject(e.Subject, true)
	switch {
	case err != nil:
		return nil, err
	case b.live == 0 && !permanent:
		return nil, SubjectDeleted.With("Subject '%s' was soft deleted. Set permanent=true to delete permanently.",
			b.name)
	case b.live > 0 && permanent:
		return nil, SubjectNotSoftDeleted.With("Subject '%s' must be soft deleted before a permanent deletion.", b.name)
	}
	var all []*version
	for _, v := range b.versions {
		if v.deleted == permanent {
			all, numbers = append(all, v), append(numbers, v.number)
		}
	}
	return numbers, s.delete(e, all, permanent)
}

// delete deletes sorted versions of one subject. As in Confluent's registry, the subject's settings go
// with its last live version.
func (s *State) delete(e *Entry, all []*version, permanent bool) error {
	if err := s.checkWritable(e.Subject); err != nil {
		return err
	}
	going := make(map[*version]bool, len(all))
	for _, v := range all {
		going[v] = true
	}
	for _, v := range all {
		// A softly deleted schema still decodes records, so it still needs its references.
		for _, referrer := range v.referrers {
			for _, use := range referrer.uses {
				if !going[use] && (permanent || !use.deleted) {
					return &ReferenceError{v.public(), use.public()}
				}
			}
		}
		if permanent {
			e.Erase = append(e.Erase, v.number)
		} else {
			e.Put = append(e.Put, Put{v.number, v.schema.ID, true})
		}
	}
	if e.deletes = true; !permanent && len(all) == all[0].subject.live {
		s.set(e, Settings{})
	}
	return nil
}

// ReferenceError refuses the deletion of a version that another one needs.
type ReferenceError struct{ Used, By Version }

func (e *ReferenceError) Error() string { return e.Refusal(true).Error() }

// Refusal returns the error for a client. It names the other version's subject only if named is set.
func (e *ReferenceError) Refusal(named bool) error {
	by, how := fmt.Sprintf("Schema %d", e.By.ID), "Delete that first."
	if named {
		by += fmt.Sprintf(", version %d of subject '%s',", e.By.Number, e.By.Subject)
	}
	if e.Used.Deleted {
		how = "Delete that permanently first."
	}
	return Referenced.With("%s refers to version %d of subject '%s'. %s", by, e.Used.Number, e.Used.Subject, how)
}
