package routing

import "balsa/protocol/amqp"

// policy stores or removes a policy, and in the same plan updates the entries that it reaches.
func (p *planner) policy(changed *Policy) *amqp.Error {
	if p.Verb.deletes() {
		p.deleted = p.Policy(changed.Name, changed.Operator)
		p.remove(changed)
	} else if p.Verb != Declare {
		return failed("%s can only be set or deleted", changed)
	} else if err := changed.Check(); err != nil {
		return err
	} else {
		p.put(changed)
	}
	if len(p.Changes) == 0 {
		return nil
	}
	vhost := changed.Name.VHost
	var entries []Entry
	for q := range p.Queues() {
		if q.Name.VHost == vhost {
			entries = append(entries, q)
		}
	}
	for e := range p.Exchanges() {
		if e.Name.VHost == vhost {
			entries = append(entries, e)
		}
	}
	for _, e := range builtInExchanges {
		entries = append(entries, p.Exchange(changed.Name.Sibling(e.name)))
	}
	for _, entry := range entries {
		if err := p.follow(entry, changed); err != nil {
			return err
		}
	}
	return nil
}

// follow updates a queue or an exchange after the change of a policy. It matches the other policies
// only if the entry had or gets this one.
func (p *planner) follow(entry Entry, changed *Policy) *amqp.Error {
	name, kind, _, applied := governed(entry)
	if current := applied.policy(changed.Operator); current != changed.Name.Name {
		stored := p.Policy(changed.Name, changed.Operator)
		if stored == nil || !stored.outranks(p.Policy(name.Sibling(current), changed.Operator)) {
			return nil
		}
		if matches, err := p.matches(stored, kind, name.Name); !matches {
			return err
		}
	}
	next, err := p.WithPolicies(entry)
	if e, ok := next.(*Exchange); ok && isBuiltIn(e.Name) && len(e.Policy) == 0 {
		p.remove(e)
	} else if err == nil {
		p.putGoverned(next)
	}
	return err
}

// putGoverned stores an entry with new arguments from policies.
func (p *planner) putGoverned(next Entry) {
	p.put(next)
	if q, ok := next.(*Queue); ok {
		p.Governed = append(p.Governed, p.Queue(q.Name.Topic()))
	}
}

// governed returns the fields that a queue and an exchange have for policies.
func governed(entry Entry) (name Name, kind string, settings amqp.Table, applied Applied) {
	switch e := entry.(type) {
	case *Queue:
		return e.Name, e.kind(), e.Policy, e.Applied
	case *Exchange:
		return e.Name, exchangeTarget, e.Policy, e.Applied
	}
	return Name{}, "", nil, Applied{}
}

// withSettings returns a queue or an exchange with other fields for policies, and any other entry as
// it is.
func withSettings(entry Entry, settings amqp.Table, applied Applied) Entry {
	switch e := entry.(type) {
	case *Queue:
		return edited(e, func(q *Queue) { q.Policy, q.Applied = settings, applied })
	case *Exchange:
		return edited(e, func(e *Exchange) { e.Policy, e.Applied = settings, applied })
	}
	return entry
}

// WithoutApplied returns an entry without the names of the policies that apply to it.
func WithoutApplied(entry Entry) Entry {
	_, _, settings, _ := governed(entry)
	return withSettings(entry, settings, Applied{})
}

// fixedSettings returns the arguments that an import has set for an entry alone.
func fixedSettings(entry Entry) amqp.Table {
	_, _, settings, applied := governed(entry)
	if applied.IsZero() {
		return settings
	}
	return applied.Fixed
}

// WithPolicies returns an entry with the arguments of the policies that apply to it.
func (s *State) WithPolicies(entry Entry) (Entry, *amqp.Error) {
	name, kind, _, _ := governed(entry)
	if kind == "" {
		return entry, nil
	}
	candidates := s.candidates(name)
	ordinary, err := s.firstMatch(entry, candidates, false)
	if err != nil {
		return nil, err
	}
	operators, err := s.firstMatch(entry, candidates, true)
	if err != nil {
		return nil, err
	}
	settings, applied := fixedSettings(entry), Applied{}
	if ordinary != nil {
		settings, applied.Policy, applied.Owner = ordinary.arguments(kind), ordinary.Name.Name, ordinary.Owner
	} else if operators != nil {
		applied.Fixed = settings
	}
	if operators != nil {
		settings, applied.OperatorPolicy = withOperators(settings, operators.arguments(kind)), operators.Name.Name
	}
	return withSettings(entry, settings, applied), nil
}

// firstMatch returns the policy of one kind that applies to an entry, or nil. A deletion matches only the
// policies that the deleted one has outranked. So the lowest policy can always be deleted.
func (s *State) firstMatch(entry Entry, candidates []*Policy, operator bool) (*Policy, *amqp.Error) {
	name, kind, _, applied := governed(entry)
	if s.deleted != nil && s.deleted.Operator != operator {
		return s.Policy(name.Sibling(applied.policy(operator)), operator), nil
	}
	for _, p := range candidates {
		if p.Operator != operator || s.deleted != nil && p.outranks(s.deleted) {
			continue
		}
		if matches, err := s.matches(p, kind, name.Name); err != nil && s.deleted != nil {
			return nil, failed("%s is next for '%s', but takes too long to match: delete it first", p, name.Name)
		} else if matches || err != nil {
			return p, err
		}
	}
	return nil, nil
}

// policy returns the name of the ordinary policy or of the operator policy.
func (a *Applied) policy(operator bool) string {
	if operator {
		return a.OperatorPolicy
	}
	return a.Policy
}

// PolicyOf returns the arguments that policies have given to the stored form of a queue or an exchange.
func (t Topology) PolicyOf(entry Entry) amqp.Table {
	_, _, settings, _ := governed(at[Entry](t, entry.key()))
	return settings
}

// putNew stores a queue or an exchange as a client has sent it, with its policies.
func (p *planner) putNew(entry Entry) *amqp.Error {
	next, err := p.WithPolicies(WithoutApplied(entry))
	if err == nil {
		p.putGoverned(next)
	}
	return err
}
