package metadata

import (
	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/server/metadata/owner"
)

// brokerWithEndpoints is a BrokerRegistered in the layout of endpointsVersion.
type brokerWithEndpoints BrokerRegistered

func (r brokerWithEndpoints) fields(f *wire.Fields) Record {
	const leastEndpoint = 4
	b := BrokerRegistered(r).fields(f).(BrokerRegistered)
	wire.ListOrNil(f, &b.Broker.Endpoints, leastEndpoint, func(e *Endpoint) {
		f.Str(&e.Name)
		f.Str(&e.Host)
		wire.Int(f, &e.Port)
		wire.Int(f, &e.Protocol)
	})
	return b
}

func (r ACLsCreated) fields(f *wire.Fields) Record {
	bindingsFields(f, &r.Bindings)
	return r
}

func (r ACLsDeleted) fields(f *wire.Fields) Record {
	bindingsFields(f, &r.Bindings)
	return r
}

func bindingsFields(f *wire.Fields, bindings *[]acl.Binding) {
	const leastBinding = 7
	wire.List(f, bindings, leastBinding, func(b *acl.Binding) {
		wire.Byte(f, &b.Type)
		wire.Byte(f, &b.Pattern)
		f.Str(&b.Name)
		f.Str(&b.Principal)
		f.Str(&b.Host)
		wire.Byte(f, &b.Operation)
		f.Bool(&b.Allow)
	})
}

func (r SCRAMChanged) fields(f *wire.Fields) Record {
	f.Str(&r.User)
	wire.Byte(f, &r.Mechanism)
	wire.Pointer(f, &r.Credential, func(c *SCRAMCredential) {
		wire.Bytes(f, &c.Salt)
		wire.Bytes(f, &c.StoredKey)
		wire.Bytes(f, &c.ServerKey)
		wire.Int(f, &c.Iterations)
	})
	return r
}

func (r TokenSet) fields(f *wire.Fields) Record {
	const leastPrincipal = 2
	t := &r.Token
	f.Str(&t.ID)
	wire.Bytes(f, &t.HMAC)
	owner.PrincipalFields(f, &t.Owner)
	owner.PrincipalFields(f, &t.Requester)
	wire.ListOrNil(f, &t.Renewers, leastPrincipal, func(p *acl.Principal) { owner.PrincipalFields(f, p) })
	wire.Int(f, &t.IssueTime)
	wire.Int(f, &t.ExpiryTime)
	wire.Int(f, &t.MaxTime)
	return r
}

func (r TokenDeleted) fields(f *wire.Fields) Record {
	f.Str(&r.ID)
	return r
}

func (r ownerChanged) fields(f *wire.Fields) Record {
	f.Str(&r.group)
	r.key.Fields(f)
	wire.Pointer(f, &r.owner, func(o *owner.Owner) { o.Fields(f) })
	return r
}
