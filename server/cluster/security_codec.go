package cluster

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/acl"
	"balsa/server/internal/owner"
)

func (e *encoder) endpoints(endpoints []Endpoint) {
	e.Uvarint(uint64(len(endpoints)))
	for _, p := range endpoints {
		e.Str(p.Name)
		e.Str(p.Host)
		e.Varint(int64(p.Port))
		e.Varint(int64(p.Protocol))
	}
}

func (d *decoder) endpoints() []Endpoint {
	const leastEndpoint = 4
	var endpoints []Endpoint
	for range d.Count(leastEndpoint) {
		endpoints = append(endpoints, Endpoint{Name: d.Str(), Host: d.Str(), Port: d.I32(), Protocol: SecurityProtocol(d.i16())})
	}
	return endpoints
}

func (e *encoder) bindings(bindings []acl.Binding) {
	e.Uvarint(uint64(len(bindings)))
	for i := range bindings {
		b := &bindings[i]
		e.U8(byte(b.Type))
		e.U8(byte(b.Pattern))
		e.Str(b.Name)
		e.Str(b.Principal)
		e.Str(b.Host)
		e.U8(byte(b.Operation))
		e.flag(b.Allow)
	}
}

func (d *decoder) bindings() []acl.Binding {
	const leastBinding = 7
	bindings := make([]acl.Binding, d.Count(leastBinding))
	for i := range bindings {
		bindings[i] = acl.Binding{
			Type: kmsg.ACLResourceType(d.U8()), Pattern: kmsg.ACLResourcePatternType(d.U8()),
			Name: d.Str(), Principal: d.Str(), Host: d.Str(), Operation: kmsg.ACLOperation(d.U8()), Allow: d.flag("ACL"),
		}
	}
	return bindings
}

func (e *encoder) scramChanged(r SCRAMChanged) {
	e.Str(r.User)
	e.U8(byte(r.Mechanism))
	e.flag(r.Credential != nil)
	if c := r.Credential; c != nil {
		e.Bytes(c.Salt)
		e.Bytes(c.StoredKey)
		e.Bytes(c.ServerKey)
		e.Varint(int64(c.Iterations))
	}
}

func (d *decoder) scramChanged() SCRAMChanged {
	r := SCRAMChanged{User: d.Str(), Mechanism: int8(d.U8())}
	if d.flag("SCRAM credential") {
		r.Credential = &SCRAMCredential{Salt: d.Bytes(), StoredKey: d.Bytes(), ServerKey: d.Bytes(), Iterations: d.I32()}
	}
	return r
}

func (e *encoder) token(t DelegationToken) {
	e.Str(t.ID)
	e.Bytes(t.HMAC)
	e.principal(t.Owner)
	e.principal(t.Requester)
	e.Uvarint(uint64(len(t.Renewers)))
	for _, p := range t.Renewers {
		e.principal(p)
	}
	e.Varint(t.IssueTime)
	e.Varint(t.ExpiryTime)
	e.Varint(t.MaxTime)
}

func (d *decoder) token() DelegationToken {
	t := DelegationToken{ID: d.Str(), HMAC: d.Bytes(), Owner: d.principal(), Requester: d.principal()}
	const leastPrincipal = 2
	for range d.Count(leastPrincipal) {
		t.Renewers = append(t.Renewers, d.principal())
	}
	t.IssueTime, t.ExpiryTime, t.MaxTime = d.Varint(), d.Varint(), d.Varint()
	return t
}

func (e *encoder) ownerChanged(r ownerChanged) {
	e.Str(r.group)
	r.key.Encode(&e.Encoder)
	e.flag(r.owner != nil)
	if r.owner != nil {
		r.owner.Encode(&e.Encoder)
	}
}

func (d *decoder) ownerChanged() ownerChanged {
	r := ownerChanged{group: d.Str(), key: owner.DecodeKey(&d.Decoder)}
	if d.flag("owner") {
		r.owner = new(owner.DecodeOwner(&d.Decoder))
	}
	return r
}

func (e *encoder) principal(p acl.Principal) {
	e.Str(p.Type)
	e.Str(p.Name)
}

func (d *decoder) principal() acl.Principal { return acl.Principal{Type: d.Str(), Name: d.Str()} }

// flag writes 1 for true and 0 for false.
func (e *encoder) flag(v bool) {
	if v {
		e.U8(1)
		return
	}
	e.U8(0)
}

// flag reads what encoder.flag wrote. of names the data that the flag belongs to.
func (d *decoder) flag(of string) bool {
	v := d.U8()
	if v > 1 {
		d.Fail(fmt.Errorf("flag of an %s is neither 0 nor 1 but %d", of, v))
	}
	return v == 1
}
