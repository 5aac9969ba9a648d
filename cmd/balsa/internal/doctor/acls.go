package doctor

import "balsa/internal/client/operator"

// judgeACLs names the stored ACLs that cannot be enforced. Kafka and earlier releases accept them.
func (e *examination) judgeACLs() (found []finding) {
	for _, b := range e.acls {
		if err := b.Check(); err != nil && len(found) < maxOwnerFindings {
			found = append(found, warningf("add an ACL in its place, and remove it with `balsa acl remove`",
				"the ACL %q has no effect: %v", operator.Sentence(b), err))
		}
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("ACLs", "", found)
}
