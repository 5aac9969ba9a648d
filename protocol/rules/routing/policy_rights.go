package routing

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
)

func (s State) authorizePolicy(p *Policy, verb Verb, user Rights) *amqp.Error {
	if reason := s.lacksForPolicy(p, verb, user.Need); reason != "" {
		return amqp.Errorf(amqp.AccessRefused, "access to %s refused: %s", p, reason)
	}
	return nil
}

// lacksForPolicy returns the reason why a user may not set or delete a policy, or "". A policy reaches
// names that do not exist yet, so it needs its rights on the whole prefix of the virtual host, and no
// ACL may deny them for a part of it.
func (s State) lacksForPolicy(
	p *Policy, verb Verb, may func(kmsg.ACLOperation, kmsg.ACLResourceType, string) bool,
) string {
	const alter = kmsg.ACLOperationAlterConfigs
	if p.Operator {
		if may(alter, kmsg.ACLResourceTypeCluster, acl.ClusterName) {
			return ""
		}
		return fmt.Sprintf("it needs %s on the cluster", alter)
	}
	all := p.Name.Sibling("")
	needed := []Right{May(alter, all), {alter, all, true}}
	if p.routes() && !verb.deletes() {
		needed = append(needed, May(kmsg.ACLOperationRead, all))
	}
	prefix := all.TopicPrefix()
	names := []string{all.Topic(), prefix + acl.Wildcard} // a longer prefix may cover one of them, but not both
	if s.Denied != nil {
		names = append(names, s.Denied(prefix)...)
	}
	for _, r := range needed {
		kind, word := r.resource()
		for _, name := range names {
			if !may(r.Operation, kind, name) {
				return strings.TrimSuffix(fmt.Sprintf("it needs %s on every %s that begins with %s",
					r.Operation, word, prefix), " that begins with ")
			}
		}
	}
	for _, l := range p.Links() {
		r := May(kmsg.ACLOperationWrite, l.To)
		if !verb.deletes() && l.To.Name != "" && !may(r.Operation, kmsg.ACLResourceTypeTopic, l.To.Topic()) {
			return "it needs " + r.String()
		}
	}
	return ""
}
