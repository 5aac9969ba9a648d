package filter

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/internal/jsonform"
	"balsa/log/batch"
)

// Key is the name that stands for the record's key.
const Key = "$key"

// or is the name that holds alternatives.
const or = "$or"

// The limits of a policy. SNS allows 5 names, and 150 combinations of their values.
const (
	MaxNames      = 20   // all of them, also within $or
	MaxConditions = 1000 // all texts, numbers and other conditions
	MaxDepth      = 5    // of policies within $or
)

// Policy is a compiled filter policy.
type Policy struct {
	fields []field
	either [][]*Policy // for each $or its alternatives
}

// field has the conditions on a header or the key. One of them must hold.
type field struct {
	name   string
	absent bool   // it also matches if there is no such header
	null   bool   // it also matches a header without a value, and null in a list
	typed  []byte // the entry of queueing.SQSTypesHeader that makes this header a list
	exact  map[string]struct{}
	others []condition
	cost   cost // of others
}

// condition says whether a value is wanted.
type condition func(value []byte) bool

// Parse compiles a policy. The errors are for the person who wrote it.
func Parse(text string) (*Policy, error) {
	p := parser{}
	return p.policy(jsontext.Value(text), 0)
}

// Matches says whether a record is wanted. It gives up when done is closed, and the result then means nothing.
func (p *Policy) Matches(done <-chan struct{}, r *batch.Record) bool {
	for i := range p.fields {
		if !p.fields[i].matches(done, r) {
			return false
		}
	}
	for _, alternatives := range p.either {
		if !anyMatches(done, alternatives, r) {
			return false
		}
	}
	return true
}

func anyMatches(done <-chan struct{}, alternatives []*Policy, r *batch.Record) bool {
	for _, p := range alternatives {
		if p.Matches(done, r) {
			return true
		}
	}
	return false
}

func (f *field) matches(done <-chan struct{}, r *batch.Record) bool {
	if f.name == Key {
		if r.Key == nil {
			return f.absent
		}
		return f.wants(done, r.Key)
	}
	missing := true
	for i := range r.Headers {
		if h := &r.Headers[i]; string(h.Key) == f.name {
			if f.wantsHeader(done, r, h.Value) {
				return true
			}
			missing = false
		}
	}
	return missing && f.absent
}

func (f *field) wants(done <-chan struct{}, value []byte) bool {
	if _, ok := f.exact[string(value)]; ok {
		return true
	}
	for _, holds := range f.others {
		select {
		case <-done:
			return false
		default:
		}
		if holds(value) {
			return true
		}
	}
	return false
}

// parser counts the names and conditions of a policy, to enforce the limits.
type parser struct {
	names, conditions int
	cost              cost // of the field that is being compiled
}

func (p *parser) policy(text jsontext.Value, depth int) (*Policy, error) {
	var names map[string]jsontext.Value
	if err := json.Unmarshal(text, &names, jsonform.Lenient); err != nil || names == nil {
		return nil, fmt.Errorf(`a filter policy is a JSON object such as {"store": ["berlin", "rome"]}, not %s`, shorten(text))
	}
	if depth > MaxDepth {
		return nil, fmt.Errorf("more than %d policies lie within each other", MaxDepth)
	}
	compiled := &Policy{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if name == or {
			alternatives, err := p.alternatives(names[name], depth)
			if err != nil {
				return nil, err
			}
			compiled.either = append(compiled.either, alternatives)
			continue
		}
		if strings.HasPrefix(name, "$") && name != Key {
			return nil, fmt.Errorf("unknown name %q: those with a $ are %s and %s", name, Key, or)
		}
		if p.names++; p.names > MaxNames {
			return nil, fmt.Errorf("a filter policy has at most %d names", MaxNames)
		}
		f, err := p.field(name, names[name])
		if err != nil {
			return nil, fmt.Errorf("%q: %w", name, err)
		}
		compiled.fields = append(compiled.fields, f)
	}
	return compiled, nil
}

func (p *parser) alternatives(text jsontext.Value, depth int) ([]*Policy, error) {
	var list []jsontext.Value
	if err := json.Unmarshal(text, &list, jsonform.Lenient); err != nil || len(list) < 2 {
		return nil, fmt.Errorf("%s needs a list of at least two policies, not %s", or, shorten(text))
	}
	alternatives := make([]*Policy, len(list))
	for i, text := range list {
		var err error
		if alternatives[i], err = p.policy(text, depth+1); err != nil {
			return nil, err
		}
	}
	return alternatives, nil
}

func (p *parser) field(name string, text jsontext.Value) (field, error) {
	var list []jsontext.Value
	if err := json.Unmarshal(text, &list, jsonform.Lenient); err != nil || len(list) == 0 {
		return field{}, fmt.Errorf(`want a list of values such as ["berlin"], not %s`, shorten(text))
	}
	quoted, _ := json.Marshal(name, jsonform.Stable) // a string cannot fail
	f := field{name: name, exact: map[string]struct{}{}, typed: append(quoted, `:"String.Array"`...)}
	p.cost = cost{}
	for _, item := range list {
		if err := p.add(&f, item); err != nil {
			return field{}, err
		}
	}
	f.cost = p.cost
	return f, nil
}

// count counts a condition.
func (p *parser) count() error {
	if p.conditions++; p.conditions > MaxConditions {
		return fmt.Errorf("a filter policy has at most %d values", MaxConditions)
	}
	return nil
}

// shorten returns the begin of a text for an error message.
func shorten(text []byte) string {
	const most = 60
	if len(text) > most {
		return string(text[:most]) + "..."
	}
	return string(text)
}
