package conversation

import "github.com/twmb/franz-go/pkg/kmsg"

// binding describes an ACL, or a filter for ACLs: the numbers of the resource's type, the pattern,
// the operation and the permission, the resource's name, the principal and the host. In a filter
// an empty text stands for all.
type binding struct {
	kind, pattern, operation, permission int8
	name, principal, host                string
}

func createACLs(name string, bindings ...binding) Exchange {
	return exchange(name, 3, kmsg.NewPtrCreateACLsRequest(), func(r *kmsg.CreateACLsRequest) {
		for _, b := range bindings {
			c := kmsg.NewCreateACLsRequestCreation()
			c.ResourceType, c.ResourcePatternType = kmsg.ACLResourceType(b.kind), kmsg.ACLResourcePatternType(b.pattern)
			c.Operation, c.PermissionType = kmsg.ACLOperation(b.operation), kmsg.ACLPermissionType(b.permission)
			c.ResourceName, c.Principal, c.Host = b.name, b.principal, b.host
			r.Creations = append(r.Creations, c)
		}
	})
}

func orAll(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func deleteACLs(name string, filters ...binding) Exchange {
	return exchange(name, 3, kmsg.NewPtrDeleteACLsRequest(), func(r *kmsg.DeleteACLsRequest) {
		for _, b := range filters {
			f := kmsg.NewDeleteACLsRequestFilter()
			f.ResourceType, f.ResourcePatternType = kmsg.ACLResourceType(b.kind), kmsg.ACLResourcePatternType(b.pattern)
			f.Operation, f.PermissionType = kmsg.ACLOperation(b.operation), kmsg.ACLPermissionType(b.permission)
			f.ResourceName, f.Principal, f.Host = orAll(b.name), orAll(b.principal), orAll(b.host)
			r.Filters = append(r.Filters, f)
		}
	})
}

func describeACLs(name string, b binding) Exchange {
	return exchange(name, 3, kmsg.NewPtrDescribeACLsRequest(), func(r *kmsg.DescribeACLsRequest) {
		r.ResourceType, r.ResourcePatternType = kmsg.ACLResourceType(b.kind), kmsg.ACLResourcePatternType(b.pattern)
		r.Operation, r.PermissionType = kmsg.ACLOperation(b.operation), kmsg.ACLPermissionType(b.permission)
		r.ResourceName, r.Principal, r.Host = orAll(b.name), orAll(b.principal), orAll(b.host)
	})
}

// securityExchanges are about ACLs and SCRAM credentials, with an authorizer.
func securityExchanges() []Exchange {
	return append(authorizerExchanges(), credentialExchanges()...)
}

func authorizerExchanges() []Exchange {
	read := binding{kind: 2, pattern: 3, operation: 3, permission: 3, name: "t", principal: "User:a", host: "*"}
	with := func(change func(*binding)) binding {
		b := read
		change(&b)
		return b
	}
	all := binding{kind: 1, pattern: 1, operation: 1, permission: 1}
	among := func(change func(*binding)) binding {
		b := all
		change(&b)
		return b
	}
	return []Exchange{
		describeACLs("no ACLs", all),
		deleteACLs("delete what does not exist", all),
		createACLs("an ACL", read),
		createACLs("the same ACL", read),
		createACLs("an ACL twice", with(func(b *binding) { b.principal = "User:b" }), with(func(b *binding) { b.principal = "User:b" })),
		createACLs("ACLs of all kinds",
			with(func(b *binding) { b.kind = 4 }),
			with(func(b *binding) { b.kind, b.name = 4, "kafka-cluster" }),
			with(func(b *binding) { b.kind, b.name = 4, "" }),
			with(func(b *binding) { b.name = "" }),
			with(func(b *binding) { b.principal = "a" }),
			with(func(b *binding) { b.principal = "" }),
			with(func(b *binding) { b.principal = "User:" }),
			with(func(b *binding) { b.principal = ":a" }),
			with(func(b *binding) { b.principal, b.host, b.permission = "Group:a", "", 2 }),
			with(func(b *binding) { b.name, b.host, b.permission = "no topic's name!", "nonsense", 2 }),
			with(func(b *binding) { b.kind, b.name, b.principal, b.operation = 3, "*", "User:*", 2 }),
			with(func(b *binding) { b.kind, b.pattern, b.name, b.operation = 3, 4, "*", 2 }),
			with(func(b *binding) { b.kind, b.pattern, b.name, b.operation = 5, 4, "tx", 4 }),
			with(func(b *binding) { b.kind, b.name, b.operation = 6, "token", 8 }),
			with(func(b *binding) { b.kind, b.name, b.operation = 7, "User:x", 13 })),
		createACLs("an ACL for any type", with(func(b *binding) { b.kind = 1 })),
		createACLs("an ACL with the pattern of a filter", with(func(b *binding) { b.pattern = 2 })),
		createACLs("an ACL for an unknown type", with(func(b *binding) { b.kind = 99 })),
		createACLs("an ACL with an unknown pattern", with(func(b *binding) { b.pattern = 99 })),
		createACLs("an ACL for an unknown operation", with(func(b *binding) { b.operation = 99 })),
		createACLs("an ACL with an unknown permission", with(func(b *binding) { b.permission = 99 })),
		describeACLs("all ACLs", all),
		describeACLs("what matches t", among(func(b *binding) { b.kind, b.pattern, b.name = 2, 2, "t" })),
		describeACLs("what matches tx-1", among(func(b *binding) { b.pattern, b.name = 2, "tx-1" })),
		describeACLs("what matches *", among(func(b *binding) { b.kind, b.pattern, b.name = 3, 2, "*" })),
		describeACLs("what matches any name", among(func(b *binding) { b.kind, b.pattern = 2, 2 })),
		describeACLs("prefixed ACLs", among(func(b *binding) { b.pattern = 4 })),
		describeACLs("the ACLs of a principal", among(func(b *binding) { b.principal = "User:a" })),
		describeACLs("the ACLs for everybody", among(func(b *binding) { b.principal = "User:*" })),
		describeACLs("what denies", among(func(b *binding) { b.permission = 2 })),
		describeACLs("ACLs of an unknown type", among(func(b *binding) { b.kind = 99 })),
		deleteACLs("delete nothing"),
		deleteACLs("delete with overlapping filters",
			among(func(b *binding) { b.name = "none" }), among(func(b *binding) { b.pattern, b.name = 3, "t" }), read),
		deleteACLs("delete everything", all),
		describeACLs("no ACLs again", all),
	}
}

func credentialExchanges() []Exchange {
	type deletion = kmsg.AlterUserSCRAMCredentialsRequestDeletion
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	set := func(user string, mechanism int8, iterations int32) upsertion {
		u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		u.Name, u.Mechanism, u.Iterations, u.Salt, u.SaltedPassword = user, mechanism, iterations, []byte("salt"), make([]byte, 32)
		return u
	}
	alter := func(name string, deletions []deletion, upsertions ...upsertion) Exchange {
		return exchange(name, 0, kmsg.NewPtrAlterUserSCRAMCredentialsRequest(),
			func(r *kmsg.AlterUserSCRAMCredentialsRequest) {
				r.Deletions, r.Upsertions = deletions, upsertions
			})
	}
	describe := func(name string, users ...string) Exchange {
		return exchange(name, 0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(),
			func(r *kmsg.DescribeUserSCRAMCredentialsRequest) {
				for _, u := range users {
					r.Users = append(r.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: u})
				}
			})
	}
	return []Exchange{
		alter("a user", nil, set("a", 1, 4096)),
		alter("the other mechanism", nil, set("a", 2, 16384)),
		alter("both mechanisms at once", nil, set("both", 1, 4096), set("both", 2, 4096)),
		alter("the limits of the iterations", nil, set("b", 1, 4095), set("c", 1, 16385), set("d", 2, 4096), set("e", 2, 16384)),
		alter("deletions", []deletion{{Name: "d", Mechanism: 2}, {Name: "e", Mechanism: 1}, {Name: "none", Mechanism: 1}, {Name: "f", Mechanism: 7}}),
		alter("a deletion that is undone", []deletion{{Name: "a", Mechanism: 1}}, set("a", 1, 4096)),
		alter("nothing", nil),
		alter("a user called *", nil, set("*", 1, 4096)),
		describe("some users", "a", "d", "e", "none", "a"),
		describe("a user with both mechanisms", "a"),
		describe("a user who was deleted", "d"),
	}
}

func securityDifferences() map[string]difference {
	const internal = "Kafka answers UNKNOWN_SERVER_ERROR"
	const unenforceable = "Kafka stores ACLs that have no effect, such as one for a host name; they are refused here"
	stored := difference{unenforceable, `":a"|"User:",|nonsense|no topic's name|` +
		`"\*","ResourcePatternType":"PREFIXED"|"User:a","Host":"\*","Operation":"ALL"|^ *\]}`}
	return map[string]difference{
		"CreateACLs v3: ACLs of all kinds":                      {unenforceable, `"ErrorCode":0|cannot be enforced`},
		"DescribeACLs v3: all ACLs":                             stored,
		"DescribeACLs v3: what matches t":                       stored,
		"DescribeACLs v3: what matches *":                       stored,
		"DescribeACLs v3: what matches any name":                stored,
		"DescribeACLs v3: prefixed ACLs":                        stored,
		"DescribeACLs v3: the ACLs of a principal":              stored,
		"DescribeACLs v3: what denies":                          {unenforceable, ""},
		"DeleteACLs v3: delete with overlapping filters":        stored,
		"DeleteACLs v3: delete everything":                      stored,
		"CreateACLs v3: an ACL for any type":                    {internal, ""},
		"CreateACLs v3: an ACL with the pattern of a filter":    {internal, ""},
		"AlterUserSCRAMCredentials v0: both mechanisms at once": {"KIP-554 allows it; Kafka's controller counts users in place of credentials", ""},
	}
}
