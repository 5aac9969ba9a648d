package schemas

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/rules/schemadef"
)

// RecordSubjects returns the subjects named TOPIC-RECORD, by Confluent's TopicRecordNameStrategy,
// sorted. A record's name can have a hyphen, so some may belong to a topic with a longer name.
func (s *Session) RecordSubjects(ctx context.Context, topic string) ([]string, error) {
	if s == nil {
		return nil, nil
	}
	found := s.ask(ctx, query{subject: topic + "-", list: true}, "")
	if found.err != nil && !errors.Is(found.err, errNotFound) {
		return nil, fmt.Errorf("the subjects of %s: %w", topic, found.err)
	}
	return slices.Clone(found.subjects), nil
}

// Subjects returns all subjects of a topic: TOPIC-key, TOPIC-value, and then its RecordSubjects.
// After an error it returns the subjects found so far.
func (s *Session) Subjects(ctx context.Context, topic string) (subjects []string, err error) {
	if s == nil {
		return nil, nil
	}
	for _, subject := range []string{Key.Subject(topic), Value.Subject(topic)} {
		switch found := s.ask(ctx, query{subject: subject}, subject); {
		case found.err == nil || errors.Is(found.err, schemadef.ErrUnusable):
			subjects = append(subjects, subject)
		case !errors.Is(found.err, errNotFound):
			return subjects, fmt.Errorf("subject %s: %w", subject, found.err)
		}
	}
	others, err := s.RecordSubjects(ctx, topic)
	return append(subjects, others...), err
}

// PlainWarning returns the warning for records that are sent to a topic without a schema, or "" if the
// topic has no subjects. sent describes those records.
func (s *Session) PlainWarning(ctx context.Context, topic, sent string) string {
	switch subjects, err := s.Subjects(ctx, topic); {
	case len(subjects) > 0:
		return fmt.Sprintf("%s has schemas (%s), but %s; consumers that expect a schema will fail",
			topic, ListSubjects(subjects), sent)
	case err != nil:
		return fmt.Sprintf("%s, and %s may have schemas: %v", sent, topic, err)
	}
	return ""
}

// ListSubjects names some subjects for a message.
func ListSubjects(subjects []string) string {
	const shown = 5
	if len(subjects) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(subjects[:shown], ", "), len(subjects)-shown)
	}
	return strings.Join(subjects, ", ")
}

// loadRecordSubjects asks for the subjects that have a prefix, and end in the name of a record.
func (r *Registry) loadRecordSubjects(ctx context.Context, prefix string) (a answer) {
	all, err := r.client.Subjects(sr.WithParams(ctx, sr.SubjectPrefix(prefix)))
	for _, subject := range all {
		// Some registries ignore the prefix.
		if strings.HasPrefix(subject, prefix) &&
			!strings.HasSuffix(subject, Key.Subject("")) && !strings.HasSuffix(subject, Value.Subject("")) {
			a.subjects, a.size = append(a.subjects, subject), a.size+len(subject)+1
		}
	}
	slices.Sort(a.subjects)
	a.err = explain(err)
	return a
}

// messageOfSubject returns the Protobuf message after which a subject is named, or "".
func messageOfSubject(c codec, subject string) string {
	name := subject[strings.LastIndexByte(subject, '-')+1:]
	if file, ok := c.(*protobufCodec); ok && slices.Contains(file.names, name) {
		return name
	}
	return ""
}
