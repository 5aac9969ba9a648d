package sqs

import (
	"context"
	"errors"
	"net/http"

	"balsa/internal/httpserver"
	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/sqs/sigv4"
	"balsa/server/sqs/wire"
)

var (
	errKeyEnded = wire.AccessDenied.With("The access key does not exist any more.")
	// errHidden does not name the queue, so it is the same for every queue, whether it exists or not.
	errHidden = wire.AccessDenied.With("Access to the resource is denied by the ACLs of the cluster: you may not describe this queue.")
)

// strangerOf returns the caller of a request before its signature is checked. It has no listener:
// the listener of a caller decides which addresses of brokers it sees.
func strangerOf(r *http.Request) access.Caller {
	return access.Caller{Principal: acl.Anonymous, Host: "/" + httpserver.ClientHost(r), ClientID: "sqs"}
}

// authenticate returns the call of the user who has signed a request.
func (h *Handler) authenticate(r *http.Request, body []byte) (*call, error) {
	c := &call{Handler: h, http: r, caller: strangerOf(r), lasts: context.Background()}
	if h.config.Key == nil || h.config.Open != nil && h.config.Open(r) {
		return c, nil
	}
	var key Key
	var named string // the id of the key, if the signature is well-formed
	var known bool
	var unconfirmed error
	_, err := sigv4.Verify(r, body, func(id string) (string, bool) {
		named = id
		if key, known = h.config.Key(id); !known { // another node may have created it
			unconfirmed = h.confirm(r.Context())
			key, known = h.config.Key(id)
		}
		return key.Secret, known
	}, h.now())
	if unconfirmed != nil && !known {
		return nil, unconfirmed
	}
	if refused, ok := errors.AsType[*sigv4.Error](err); ok {
		user, reason := named, refused.Code
		switch {
		case known:
			user, reason = key.Owner.Name, "wrong secret of access key "+named
		case named != "":
			reason = "unknown access key"
		}
		h.config.Strangers.LoginFailed(c.caller, "AWS4-HMAC-SHA256", user, reason)
	}
	if err != nil {
		return nil, err
	}
	c.caller.Principal, c.caller.Token = key.Owner, true
	if h.config.Lasts != nil {
		c.lasts = h.config.Lasts(named)
	}
	return c, nil
}

// checkKey returns an error if the access key of the call has ended.
func (c *call) checkKey() error {
	if c.lasts.Err() == nil {
		return nil
	}
	c.config.Strangers.Refused(c.caller, "call", "the access key has ended")
	return errKeyEnded
}

// topic finds the topic of a queue that the caller names. The node's metadata has all topics, so a
// queue that the caller may not describe is not found, and the call fails with errHidden.
func (c *call) topic(ctx context.Context, name string) (topic, bool) {
	if c.config.MayDescribe != nil && !c.config.MayDescribe(c.caller, c.action, name) {
		c.hidden.Store(true)
		return topic{}, false
	}
	if t, ok := c.anyTopic(ctx, name); ok {
		return t, true
	}
	if c.confirm(ctx) != nil { // another node may have created it
		c.unknown.Store(true)
		return topic{}, false
	}
	return c.anyTopic(ctx, name)
}

// confirm returns nil when this node's metadata has all queues that were created before.
func (h *Handler) confirm(ctx context.Context) error {
	if h.config.Isolation == nil {
		return nil
	}
	return h.config.Isolation.Confirm(ctx)
}
