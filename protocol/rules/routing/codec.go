package routing

import (
	"fmt"

	"balsa/internal/wire"
	"balsa/protocol/amqp"
)

// The layouts of a Change and its entries are stored: see server/metadata/FORMAT.md.

// Fields implements wire.Message.
func (c *Change) Fields(f *wire.Fields) {
	f.Bool(&c.Removed)
	EntryFields(f, &c.Entry)
}

// EntryFields is the layout of an entry of any kind.
func EntryFields(f *wire.Fields, e *Entry) {
	var kind byte
	if !f.Reading() {
		kind = (*e).key()[0]
	}
	if wire.Byte(f, &kind); f.Reading() {
		switch kind {
		case exchangeKind:
			*e = new(Exchange)
		case queueKind:
			*e = new(Queue)
		case bindingKind:
			*e = new(Binding)
		case consumerKind:
			*e = new(Consumer)
		case policyKind:
			*e = new(Policy)
		case defaultKind:
			*e = new(QuorumDefault)
		default:
			f.Fail(fmt.Errorf("unknown kind of entry %q", kind))
			return
		}
	}
	(*e).Fields(f)
}

// Fields implements wire.Message.
func (e *Exchange) Fields(f *wire.Fields) {
	nameFields(f, &e.Name.VHost, &e.Name.Name, &e.Type)
	applied := !e.Applied.IsZero()
	flagFields(f, &e.Durable, &e.AutoDelete, &e.Internal, &applied, &e.Name.Hashed)
	tableFields(f, &e.Arguments)
	tableFields(f, &e.Policy)
	e.Owner.fields(f)
	if applied {
		e.Applied.fields(f)
	}
}

// Fields implements wire.Message.
func (q *Queue) Fields(f *wire.Fields) {
	nameFields(f, &q.Name.VHost, &q.Name.Name)
	applied, altered := !q.Applied.IsZero(), len(q.Altered) > 0
	flagFields(f, &q.Durable, &q.AutoDelete, &applied, &q.Name.Hashed, &altered, &q.Spared)
	q.Exclusive.Fields(f)
	tableFields(f, &q.Arguments)
	tableFields(f, &q.Policy)
	q.Owner.fields(f)
	wire.Fixed64(f, &q.Used)
	if applied {
		q.Applied.fields(f)
	}
	if altered {
		tableFields(f, &q.Altered)
	}
}

// Fields implements wire.Message.
func (p *Policy) Fields(f *wire.Fields) {
	nameFields(f, &p.Name.VHost, &p.Name.Name, &p.ApplyTo)
	flagFields(f, &p.Operator, &p.Name.Hashed)
	f.Str(&p.Pattern)
	wire.Int(f, &p.Priority)
	tableFields(f, &p.Definition)
	p.Owner.fields(f)
}

func (a *Applied) fields(f *wire.Fields) {
	nameFields(f, &a.Policy, &a.OperatorPolicy)
	a.Owner.fields(f)
	tableFields(f, &a.Fixed)
}

// Fields implements wire.Message.
func (b *Binding) Fields(f *wire.Fields) {
	nameFields(f, &b.Source.VHost, &b.Source.Name, &b.Destination, &b.Key)
	flagFields(f, &b.ToExchange, &b.Source.Hashed)
	tableFields(f, &b.Arguments)
	b.Owner.fields(f)
	b.Previous.fields(f)
}

// Fields implements wire.Message.
func (c *Consumer) Fields(f *wire.Fields) {
	nameFields(f, &c.Queue.VHost, &c.Queue.Name)
	c.ID.Fields(f)
	flagFields(f, &c.Exclusive, &c.Queue.Hashed)
	wire.Uint(f, &c.Rank)
	c.Owner.fields(f)
}

// Fields implements wire.Message.
func (h *Holder) Fields(f *wire.Fields) {
	wire.Int(f, &h.Process.Node)
	wire.ID(f, &h.Process.Incarnation)
	wire.Uint(f, &h.Number)
}

func (o *Owner) fields(f *wire.Fields) {
	f.Str(&o.User.Type)
	f.Str(&o.User.Name)
	f.Str(&o.Host)
	flagFields(f, &o.Super, &o.Deleted)
}

func flagFields(f *wire.Fields, flags ...*bool) {
	if unknown := f.Bits(flags...); unknown != 0 {
		f.Fail(fmt.Errorf("unknown flags %#x", unknown))
	}
}

func nameFields(f *wire.Fields, names ...*string) {
	for _, name := range names {
		if f.Str(name); len(*name) > amqp.MaxShortString {
			f.Fail(fmt.Errorf("the name %.40q... is longer than %d bytes", *name, amqp.MaxShortString))
		}
	}
}

// MaxArguments bounds an encoded table of arguments, in bytes.
const MaxArguments = 16 << 10

func tableFields(f *wire.Fields, t *amqp.Table) {
	b := t.Encode()
	if wire.Bytes(f, &b); !f.Reading() {
		return
	}
	if len(b) > MaxArguments {
		f.Fail(fmt.Errorf("arguments have %d bytes, at most %d are allowed", len(b), MaxArguments))
		return
	}
	var err error
	if *t, err = amqp.DecodeTable(b); err != nil {
		f.Fail(fmt.Errorf("arguments: %w", err))
	}
}
