package server

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
	"balsa/server/access/ownership"
	"balsa/server/console/sessions"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// guard has the parts that decide about the rights of clients.
type guard struct {
	logins     *sessions.Logins
	authorizer func() *acl.Authorizer // nil: ACLs are not enforced
	audit      *access.Audit          // of users; nil without authorizer
	owners     *ownership.Registry    // likewise
}

// openGuard creates the parts that enforce ACLs, if authorisation is on.
func (s *Server) openGuard() error {
	if !s.config.Authorize {
		return nil
	}
	authorizer := newAuthorizer(s.resolver, s.Image)
	s.guard.authorizer = authorizer
	s.guard.audit = s.newAudit()
	s.guard.owners = ownership.New(ownership.Config{
		Image:      s.machine.Image,
		Authorizer: authorizer,
		Configs:    s.resolver,
		Groups:     s.coordinator,
		Control:    s.control.Do,
		Now:        time.Now,
		Logger:     s.logger,
	})
	return nil
}

// newRights returns a function that gives the present rights of a caller, or nil if ACLs are not enforced.
// Each front end has its own, because it remembers the decisions for a limited number of callers.
func (s *Server) newRights() func(access.Caller) *access.Rights {
	var cache access.Cache
	return func(c access.Caller) *access.Rights {
		if s.guard.authorizer == nil {
			return nil
		}
		return cache.Rights(c, s.guard.authorizer(), s.Image())
	}
}

// run keeps the owners in the metadata up to date until ctx ends.
func (g *guard) run(ctx context.Context) {
	if g.owners != nil {
		g.owners.Run(ctx)
	}
}

// allows says whether this broker copies messages along a binding or another link.
func (g *guard) allows(l routing.Link) bool { return g.owners.Allows(l) }

// verdict returns the rights with which this broker acts for a share group on a topic.
func (g *guard) verdict(image *metadata.Image, group, topic string) owner.Verdict {
	if g.owners == nil {
		return owner.Verdict{}
	}
	return g.owners.RuleAt(image).Verdict(group, topic)
}

// newAuthorizer returns a function that decides by the ACLs and the super users in the current image. The
// function returns the same pointer until they change.
func newAuthorizer(resolver *metadata.Resolver, image func() *metadata.Image) func() *acl.Authorizer {
	type current struct {
		image *metadata.Image
		by    *acl.Authorizer
	}
	var latest atomic.Pointer[current]
	latest.Store(&current{by: &acl.Authorizer{}})
	return func() *acl.Authorizer {
		img, last := image(), latest.Load()
		if last.image == img {
			return last.by
		}
		by := &acl.Authorizer{Bindings: img.ACLs, AllowIfNone: resolver.AllowsEveryone(img)}
		for _, name := range resolver.SuperUsers(img) {
			if superUser, err := acl.ParsePrincipal(name); err == nil { // validated by config
				by.SuperUsers = append(by.SuperUsers, superUser)
			}
		}
		if old := last.by; old.Bindings == by.Bindings && old.AllowIfNone == by.AllowIfNone &&
			slices.Equal(old.SuperUsers, by.SuperUsers) {
			by = old
		}
		latest.Store(&current{img, by})
		return by
	}
}

// scheduleBlocked returns the reason why a schedule may not send, or "" if it may.
func (g *guard) scheduleBlocked(image *metadata.Image, queue, name string) string {
	if g.owners == nil {
		return ""
	}
	return g.owners.RuleAt(image).ScheduleBlocked(queue, name)
}
