package metadata

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/server/auth/sasl"
)

const (

	// MinSCRAMIterations is Kafka's lower limit for the iterations of both mechanisms.
	MinSCRAMIterations = 4096
	maxSCRAMIterations = 16384

	maxSaltBytes = 1024
)

// scramChange collects the changes of one user's credentials. They succeed or fail together.
type scramChange struct {
	records []Record
	failed  *failure
}

type scramKey struct {
	user      string
	mechanism int8
}

// alterSCRAM answers AlterUserScramCredentials. Unlike Kafka it lets a request change both
// mechanisms of a user.
func (d *Decider) alterSCRAM(img *Image, req *kmsg.AlterUserSCRAMCredentialsRequest) Decision {
	changes := map[string]*scramChange{}
	seen := map[scramKey]bool{}
	var users []string // in the order of the answer
	add := func(key scramKey, r SCRAMChanged, f *failure) {
		c := changes[key.user]
		if c == nil {
			c = &scramChange{}
			changes[key.user] = c
			users = append(users, key.user)
		}
		switch {
		case c.failed != nil:
		case seen[key]:
			c.failed = failf(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		case f != nil:
			c.failed = f
		case img.SCRAM[key.user] == nil && len(c.records) == 0:
			c.failed = d.budget.takeUndivided(bounds.Users, 1)
		}
		seen[key] = true
		c.records = append(c.records, r)
	}
	for _, r := range req.Deletions {
		key := scramKey{r.Name, r.Mechanism}
		add(key, SCRAMChanged{User: r.Name, Mechanism: r.Mechanism}, checkSCRAMDeletion(img, key))
	}
	for i := range req.Upsertions {
		u := &req.Upsertions[i]
		key, f := scramKey{u.Name, u.Mechanism}, checkSCRAMUpsertion(u)
		r := SCRAMChanged{User: u.Name, Mechanism: u.Mechanism}
		if f == nil {
			r.Credential = scramCredential(u)
		}
		add(key, r, f)
	}
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	var records []Record
	deleted := map[acl.Principal]bool{}
	for _, user := range users {
		c := changes[user]
		r := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		r.User, r.ErrorCode, r.ErrorMessage = user, c.failed.code(), c.failed.text()
		resp.Results = append(resp.Results, r)
		if c.failed == nil {
			records = append(records, c.records...)
			if img.deletesUser(user, c.records) {
				deleted[acl.User(user)] = true
			}
		}
	}
	records = slices.Concat(records, img.tokensWithout(deleted), img.disown(deleted), d.aclsWithout(img, deleted))
	return Decision{Records: records, Response: resp}
}

// aclsWithout returns records that take the rights of deleted users away, so that a later user of the same
// name does not inherit them. Denials stay, because a token or a certificate can still have that name. If
// resources without ACLs are open to all, the rights become denials.
func (d *Decider) aclsWithout(img *Image, deleted map[acl.Principal]bool) []Record {
	if len(deleted) == 0 {
		return nil
	}
	var rights, denials []acl.Binding
	for b := range img.ACLs.All() {
		user, _ := acl.ParsePrincipal(b.Principal)
		if !b.Allow || !deleted[user] || user.Name == acl.Wildcard || user == acl.Anonymous {
			continue
		}
		rights = append(rights, b)
		if b.Allow = false; d.resolver.ClusterAllowsEveryone(img) && !img.ACLs.Has(b) {
			denials = append(denials, b)
		}
	}
	switch {
	case len(denials) > 0:
		return []Record{ACLsDeleted{rights}, ACLsCreated{denials}}
	case len(rights) > 0:
		return []Record{ACLsDeleted{rights}}
	}
	return nil
}

// deletesUser says whether changes take away the last credential of a user.
func (img *Image) deletesUser(user string, changes []Record) bool {
	left := maps.Clone(img.SCRAM[user])
	for _, r := range changes {
		c, ok := r.(SCRAMChanged)
		if !ok || c.Credential != nil {
			return false
		}
		delete(left, c.Mechanism)
	}
	return len(left) == 0
}

// tokensWithout returns records that remove deleted users from the delegation tokens. Kafka keeps
// their tokens, so a deleted user could go on for days.
//
// A token also ends with the user who requested it for another owner, because that user knows its
// secret. An access key does not: it stays like a password that the user has set for a service. A
// deleted user is no renewer any longer, because a later user of that name could read the secret.
func (img *Image) tokensWithout(deleted map[acl.Principal]bool) []Record {
	if len(deleted) == 0 {
		return nil
	}
	gone := func(p acl.Principal) bool { return deleted[p] }
	var records []Record
	for _, id := range sortedKeys(img.Tokens) {
		switch t := img.Tokens[id]; {
		case gone(t.Owner), gone(t.Requester) && !t.IsAccessKey():
			records = append(records, TokenDeleted{id})
		case slices.ContainsFunc(t.Renewers, gone):
			t.Renewers = append([]acl.Principal(nil), slices.DeleteFunc(slices.Clone(t.Renewers), gone)...)
			records = append(records, TokenSet{t})
		}
	}
	return records
}

// mechanismName returns the name of a SCRAM mechanism, or "" if it is unknown.
func mechanismName(mechanism int8) string {
	switch mechanism {
	case SCRAMSHA256:
		return sasl.SCRAMSHA256
	case SCRAMSHA512:
		return sasl.SCRAMSHA512
	}
	return ""
}

func (k scramKey) check() *failure {
	switch {
	case k.user == "":
		return failf(kerr.UnacceptableCredential, "Username must not be empty")
	case len(k.user) > maxPrincipalBytes:
		return failf(kerr.UnacceptableCredential, "Username must not have more than %d bytes", maxPrincipalBytes)
	case mechanismName(k.mechanism) == "":
		return failf(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return nil
}

func checkSCRAMDeletion(img *Image, key scramKey) *failure {
	if f := key.check(); f != nil {
		return f
	}
	if _, exists := img.SCRAM[key.user][key.mechanism]; !exists {
		return failf(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	}
	return nil
}

func checkSCRAMUpsertion(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *failure {
	f := scramKey{u.Name, u.Mechanism}.check()
	switch {
	case f != nil:
		return f
	case u.Iterations < MinSCRAMIterations:
		return failf(kerr.UnacceptableCredential, "Too few iterations")
	case u.Iterations > maxSCRAMIterations:
		return failf(kerr.UnacceptableCredential, "Too many iterations")
	case len(u.Salt) == 0 || len(u.Salt) > maxSaltBytes:
		return failf(kerr.UnacceptableCredential, "Salt must have 1 to %d bytes", maxSaltBytes)
	case len(u.SaltedPassword) == 0:
		return failf(kerr.UnacceptableCredential, "Salted password must not be empty")
	}
	return nil
}

// scramCredential returns the keys of a salted password, which is not kept.
func scramCredential(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *SCRAMCredential {
	c := sasl.SaltedCredential(mechanismName(u.Mechanism), u.SaltedPassword, u.Salt, int(u.Iterations))
	return &SCRAMCredential{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: u.Iterations}
}
