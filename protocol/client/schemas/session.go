package schemas

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Session uses a registry for one command or one page. A nil Session has no registry, and leaves
// all records as they are. Not safe for concurrent use.
type Session struct {
	// MaxWait limits the time that all calls together wait for the registry. 0: no limit.
	MaxWait time.Duration
	// MayUse says whether the user has a right to one of the topics. If it is set, a record can
	// name only the schemas of such topics: a forged id would reveal the schemas of all others.
	MayUse func(ctx context.Context, topics []string) (bool, error)

	registry   *Registry
	waited     time.Duration
	checked    map[query]error  // results of authorize
	remembered map[query]answer // results of remember
}

// NewSession returns a Session, or nil if r is nil.
func (r *Registry) NewSession() *Session {
	if r == nil {
		return nil
	}
	return &Session{registry: r, checked: map[query]error{}, remembered: map[query]answer{}}
}

// ErrDenied means that Session.MayUse has refused a schema.
var ErrDenied = errors.New("it belongs to no topic that you may read or write")

// Part is the key or the value of a record.
type Part string

// The parts that can have a schema.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Subject returns the subject of this part of a topic, by Confluent's TopicNameStrategy.
func (p Part) Subject(topic string) string { return topic + "-" + string(p) }

// Header returns the name of the header that can hold the schema's id in place of a prefix.
func (p Part) Header() string {
	if p == Key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// Schema names the schema of a key or a value.
type Schema struct {
	ID       int    `json:"id,omitzero"`
	GUID     string `json:"guid,omitempty"`
	Type     string `json:"type,omitempty"`     // AVRO, PROTOBUF or JSON
	Message  string `json:"message,omitempty"`  // of Protobuf
	InHeader bool   `json:"in_header,omitzero"` // a header has the id
	// Doubt says why another client may read the same bytes as something else. It is usually empty.
	Doubt string `json:"doubt,omitempty"`
}

// Same says whether two schemas have the same id in the same place, and the same message.
func (s Schema) Same(other Schema) bool {
	return s.ID == other.ID && s.GUID == other.GUID && s.InHeader == other.InHeader && s.Message == other.Message
}

// IsProtobuf says whether the JSON follows Protobuf's mapping, which quotes 64-bit integers.
func (s Schema) IsProtobuf() bool { return s.Type == "PROTOBUF" }

// String returns a text such as "Avro schema 7".
func (s Schema) String() string {
	text := map[string]string{"AVRO": "Avro ", "PROTOBUF": "Protobuf ", "JSON": "JSON "}[s.Type] + "schema " + s.GUID
	if s.GUID == "" {
		text += fmt.Sprint(s.ID)
	}
	if s.Message != "" {
		text += " (" + s.Message + ")"
	}
	return text
}

func (s *Session) ask(ctx context.Context, q query, scope string) answer {
	known, l := s.registry.cache.get(q, scope, s.registry.load)
	if l == nil {
		return known
	}
	return s.await(ctx, q, l)
}

// await waits for a load. The limits count from the load's beginning, so that a registry that
// hangs delays only the first of the records and pages that need it.
func (s *Session) await(ctx context.Context, q query, l *load) answer {
	began := time.Now()
	defer func() { s.waited += time.Since(began) }()
	age := began.Sub(l.began)
	wait := 2*loadTimeout - age
	if l.probe && (q.subject == "" || s.MaxWait > 0) { // only a writer waits for it
		wait = moment - age
	}
	if s.MaxWait > 0 {
		wait = min(wait, s.MaxWait-max(age, s.waited))
	}
	if wait > 0 {
		select {
		case <-l.done:
			return l.answer
		case <-ctx.Done():
			return answer{err: ctx.Err()}
		case <-time.After(wait):
		}
	}
	return answer{err: errNoAnswerYet}
}

// find returns a schema that a record of a topic names.
func (s *Session) find(ctx context.Context, topic string, part Part, schema Schema) answer {
	q := query{id: schema.ID, guid: schema.GUID}
	if s.MayUse != nil {
		err, known := s.checked[q]
		if !known {
			if err = s.authorize(ctx, q, topic, part); len(s.checked) < maxCached {
				s.checked[q] = err
			}
		}
		if err != nil {
			return answer{err: err}
		}
	}
	return s.ask(ctx, q, part.Subject(topic))
}

// InSubject says whether a schema is a version of a subject.
func (s *Session) InSubject(ctx context.Context, subject string, schema Schema) (bool, error) {
	found := s.ask(ctx, query{id: schema.ID, guid: schema.GUID, usage: true}, subject)
	if errors.Is(found.err, errNotFound) {
		return false, nil
	}
	return slices.Contains(found.subjects, subject), found.err
}

func (s *Session) authorize(ctx context.Context, q query, topic string, part Part) error {
	q.usage = true
	known, l := s.registry.cache.get(q, part.Subject(topic), s.registry.load)
	if l != nil {
		if known.subjects != nil && s.checkSubjects(ctx, known.subjects, topic) == nil {
			return nil
		}
		known = s.await(ctx, q, l)
	}
	if known.err != nil {
		return known.err
	}
	return s.checkSubjects(ctx, known.subjects, topic)
}

// maxOwners limits the topics for which Session.MayUse is asked about one schema.
const maxOwners = 200

// checkSubjects allows a schema if one of its subjects belongs to the record's topic, to another
// topic of the user, or to no topic. Subjects are TOPIC-key, TOPIC-value, TOPIC-RECORD or RECORD,
// and the name of a record has no hyphen.
func (s *Session) checkSubjects(ctx context.Context, subjects []string, topic string) error {
	var owners []string
	for _, subject := range subjects {
		end := strings.LastIndexByte(subject, '-')
		if end < 0 || subject[:end] == topic {
			return nil
		}
		if len(owners) < maxOwners && !slices.Contains(owners, subject[:end]) {
			owners = append(owners, subject[:end])
		}
	}
	if allowed, err := s.MayUse(ctx, owners); allowed || err != nil {
		return err
	}
	return ErrDenied
}
