package acl

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// twoPhaseCommit is Kafka's operation on transactional ids for KIP-939.
const twoPhaseCommit kmsg.ACLOperation = 15

// looksLikePattern matches what only a regular expression has. The subjects of the registry count as topics,
// and may have other signs, as in Order$Line.
var looksLikePattern = regexp.MustCompile(`^\^|\$$|\.\+|[?[(|\\]`)

// Check returns an error if the binding would not do what it says. Kafka stores such bindings, and they
// have no effect there.
func (b Binding) Check() error {
	if err := CheckHost(b.Host); err != nil {
		return fmt.Errorf("host %w", err)
	}
	kind, user, _ := strings.Cut(b.Principal, ":")
	// The subject of a certificate, or a name that is mapped from it, may have a literal *.
	fromCertificate := strings.Contains(user, "=") || strings.HasPrefix(user, "*.")
	all := b.Name == Wildcard && b.Pattern == kmsg.ACLResourcePatternTypeLiteral
	switch {
	case kind != userType || user == "":
		return fmt.Errorf("principal %.100q: want User:NAME or User:*, because every login is a User", b.Principal)
	case user != Wildcard && strings.Contains(user, Wildcard) && !fromCertificate:
		return fmt.Errorf("principal %.100q: * cannot stand for a part of a name: name each user, or User:*",
			b.Principal)
	case !all && strings.HasSuffix(b.Name, Wildcard),
		!all && b.Type == kmsg.ACLResourceTypeTopic && strings.Contains(b.Name, Wildcard):
		return fmt.Errorf("resource %.100q: * cannot stand for a part of a name: use a prefix, or the literal name *",
			b.Name)
	case b.Type == kmsg.ACLResourceTypeTopic && looksLikePattern.MatchString(b.Name):
		return fmt.Errorf("resource %.100q: a name is no regular expression: use a prefix, or name each topic", b.Name)
	case !b.Allow && !hasOperation(b.Type, b.Operation):
		return fmt.Errorf("operation %s: no request needs it on a %s, so denying it has no effect: deny one that does",
			b.Operation, b.Type)
	}
	return nil
}

// CheckHost returns an error unless a binding can name the host.
func CheckHost(host string) error {
	addresses, ok := parseHost(host)
	if ok && addresses.IsSingleIP() && addresses.Addr().IsUnspecified() {
		return fmt.Errorf("%.100s: no client has this address: write * for all hosts", host)
	}
	if host != Wildcard && (!ok || strings.Contains(host, "%")) {
		return fmt.Errorf("%.100s: want an IP address without a zone, a subnet such as 10.0.0.0/8, or *", host)
	}
	return nil
}

func hasOperation(kind kmsg.ACLResourceType, op kmsg.ACLOperation) bool {
	switch {
	case op == kmsg.ACLOperationAll:
		return true
	case kind == kmsg.ACLResourceTypeDelegationToken:
		return op == kmsg.ACLOperationDescribe
	case kind == kmsg.ACLResourceTypeUser:
		return op == kmsg.ACLOperationCreateTokens || op == kmsg.ACLOperationDescribeTokens
	case kind == kmsg.ACLResourceTypeCluster && op == kmsg.ACLOperationDelete: // it covers all topics
		return true
	}
	return slices.Contains(Operations(kind), op) || kind == kmsg.ACLResourceTypeTransactionalId && op == twoPhaseCommit
}
