package owner

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/server/acl"
)

// Edit changes the owners of a group. A broker sends it to the controller as a tagged field of the
// group's resource in AlterConfigs or IncrementalAlterConfigs. So a config and its owner change
// together, and a controller that knows no owners skips the field.
type Edit struct {
	// By becomes the owner of the keys in Begin and Take, and of the route if the request changes it.
	By    Owner
	Begin []Key // new things, of which By is also the founder
	Take  []Key
	// Forget has holds to remove, with their workers. A hold stays if it has got a new owner since
	// the version Seen of the metadata.
	Forget []Key
	Seen   uint64
}

// editTag is the number of the tagged field. Brokers remove it from the requests of clients.
const editTag = 10100

// Attach adds the edit to the tagged fields of a resource.
func (e *Edit) Attach(tags *kmsg.Tags) {
	var w wire.Encoder
	e.By.Encode(&w)
	for _, keys := range [][]Key{e.Begin, e.Take, e.Forget} {
		w.Uvarint(uint64(len(keys)))
		for _, k := range keys {
			k.Encode(&w)
		}
	}
	w.Uvarint(e.Seen)
	tags.Set(editTag, w.B)
}

// EditIn returns the edit in the tagged fields of a resource, or nil if there is none.
func EditIn(tags *kmsg.Tags) (edit *Edit, err error) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == editTag {
			edit, err = decodeEdit(value)
		}
	})
	return edit, err
}

func decodeEdit(b []byte) (*Edit, error) {
	const leastKey = 4
	d := wire.Decoder{B: b}
	e := &Edit{By: DecodeOwner(&d)}
	for _, keys := range []*[]Key{&e.Begin, &e.Take, &e.Forget} {
		for range d.Count(leastKey) {
			*keys = append(*keys, DecodeKey(&d))
		}
	}
	e.Seen = d.Uvarint()
	if err := d.End(); err != nil {
		return nil, fmt.Errorf("decode the owners of a group: %w", err)
	}
	return e, nil
}

// Encode writes the key in the format of server/cluster/FORMAT.md.
func (k Key) Encode(w *wire.Encoder) {
	w.U8(byte(k.Kind))
	w.Str(k.Topic)
	encodeUser(w, k.User)
}

// DecodeKey is the inverse of Key.Encode.
func DecodeKey(d *wire.Decoder) Key {
	k := Key{Kind: Kind(d.U8()), Topic: d.Str(), User: decodeUser(d)}
	if k.Kind < Hold || k.Kind > Route {
		d.Fail(fmt.Errorf("owned things of kind %d are not known to this release", k.Kind))
	}
	return k
}

// The bits of an owner's flags.
const (
	superFlag   = 1
	deletedFlag = 2
)

// Encode writes the owner in the format of server/cluster/FORMAT.md.
func (o Owner) Encode(w *wire.Encoder) {
	var flags byte
	if o.Super {
		flags |= superFlag
	}
	if o.Deleted {
		flags |= deletedFlag
	}
	encodeUser(w, o.User)
	w.Str(o.Host)
	w.U8(flags)
	encodeUser(w, o.Founder)
	w.Uvarint(o.Since)
}

// DecodeOwner is the inverse of Owner.Encode.
func DecodeOwner(d *wire.Decoder) Owner {
	o := Owner{User: decodeUser(d), Host: d.Str()}
	flags := d.U8()
	if flags&^(superFlag|deletedFlag) != 0 {
		d.Fail(fmt.Errorf("the flags %#x of an owner are not known to this release", flags))
	}
	o.Super, o.Deleted = flags&superFlag != 0, flags&deletedFlag != 0
	o.Founder, o.Since = decodeUser(d), d.Uvarint()
	return o
}

func encodeUser(w *wire.Encoder, user acl.Principal) {
	w.Str(user.Type)
	w.Str(user.Name)
}

func decodeUser(d *wire.Decoder) acl.Principal { return acl.Principal{Type: d.Str(), Name: d.Str()} }
