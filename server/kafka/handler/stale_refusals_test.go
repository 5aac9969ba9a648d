package handler

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/server/access/ownership"
	"balsa/server/auth/sasl"
	"balsa/server/metadata"
)

func TestFailedLoginWaitsForTheLatestCredentials(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*metadata.Image)
		stale  bool
	}{
		{"other metadata", func(*metadata.Image) {}, false},
		{"another user", func(img *metadata.Image) { delete(img.SCRAM, "grace") }, false},
		{"another token", func(img *metadata.Image) { delete(img.Tokens, "id") }, false},
		{"the user", func(img *metadata.Image) { img.SCRAM["newcomer"] = img.SCRAM["ada"] }, true},
		{"the token", func(img *metadata.Image) { img.Tokens["newcomer"] = img.Tokens["id"] }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newSASLWorld(t)
			w.broker.Isolation = &fakeContact{catchUp: func() {
				w.image.Version++
				w.image.SCRAM, w.image.Tokens = maps.Clone(w.image.SCRAM), maps.Clone(w.image.Tokens)
				c.change(w.image)
			}}
			if !c.stale {
				if resp := w.login("newcomer", "secret"); resp.ErrorCode != kerr.SaslAuthenticationFailed.Code {
					t.Errorf("after a change of %s: error %d, want a failed login", c.name, resp.ErrorCode)
				}
				return
			}
			w.handshake(1, sasl.Plain)
			login := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00newcomer\x00secret")}
			if err := w.refused(login); !errors.Is(err, kafkaerr.ErrIsolated) {
				t.Errorf("after a change of %s: %v, want a closed connection", c.name, err)
			}
		})
	}
}

func TestRefusalWaitsForTheLatestRules(t *testing.T) {
	readers := func(users ...string) *acl.Set {
		set := new(acl.Set)
		for _, user := range users {
			set = set.With(acl.Binding{
				Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "far",
				Principal: "User:" + user, Host: acl.Wildcard, Operation: kmsg.ACLOperationRead, Allow: true,
			})
		}
		return set
	}
	for _, c := range []struct {
		name   string
		latest acl.Authorizer
		stale  bool
	}{
		{"an ACL for another user", acl.Authorizer{Bindings: readers("grace", "alan")}, false},
		{"a deleted ACL of another user", acl.Authorizer{Bindings: readers()}, false},
		{"an ACL for the caller", acl.Authorizer{Bindings: readers("grace", "ada")}, true},
		{"an ACL for everybody", acl.Authorizer{Bindings: readers("grace", acl.Wildcard)}, true},
		{"a topic that is open without ACLs", acl.Authorizer{Bindings: readers(), AllowIfNone: true}, true},
		{"a super user", acl.Authorizer{Bindings: readers(), SuperUsers: []acl.Principal{acl.User("ada")}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newSASLWorld(t)
			w.login("ada", "lovelace")
			by := &acl.Authorizer{Bindings: readers("grace"), AllowIfNone: c.latest.AllowIfNone}
			w.broker.Authorizer = func() *acl.Authorizer { return by }
			w.broker.Isolation = &fakeContact{catchUp: func() { by = &c.latest }}
			if !c.stale {
				if got := sketch(ask[*kmsg.MetadataResponse](w.world, metadataOf(12, "far"))); got != "1 2 far:29" {
					t.Errorf("%s: %s, want a refusal", c.name, got)
				}
			} else if err := w.closes(metadataOf(12, "far")); !errors.Is(err, kafkaerr.ErrIsolated) {
				t.Errorf("%s: %v, want a closed connection", c.name, err)
			}
		})
	}
}

// Whether a user may delete a group depends on whether the group's owner may still read its queue.
func TestRefusalByOwnersDependsOnAllACLs(t *testing.T) {
	w := newWorld(t)
	w.allow("t")
	w.broker.Isolation = &fakeContact{catchUp: func() { w.allow("t") }} // new rules, the same for the caller
	var c call
	c.renewRights(w.broker)
	audit(&c.Request, &ownership.Refusal{Operation: kmsg.ACLOperationRead, Topic: "far"})
	if !c.doubtsRefusal(t.Context(), w.broker) {
		t.Error("the refusal is sent, although ACLs have changed")
	}
}
