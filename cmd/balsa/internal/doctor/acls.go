package doctor

import "balsa/protocol/client/operator"

// judgeACLs names the stored ACLs that cannot be enforced. Kafka accepts them, and a cluster may have
// stored them.
func (e *examination) judgeACLs() (found []finding) {
	notes := operator.IneffectiveACLs(e.acls)
	for _, note := range notes[:min(len(notes), maxOwnerFindings)] {
		found = append(found, warningf("add an ACL in its place, and remove it with `balsa acl remove`", "%s", note))
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("ACLs", "", found)
}
