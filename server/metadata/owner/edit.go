package owner

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/tagged"
)

// Edit changes the owners of a group. A broker sends it to the controller as a tagged field of the
// group's resource in AlterConfigs or IncrementalAlterConfigs. So a config and its owner change
// together, and a controller that knows no owners skips the field.
type Edit struct {
	// By becomes the owner of the keys in Begin and Take, and of the route and the schedules that
	// the request changes.
	By    Owner
	Begin []Key // new things, of which By is also the founder
	Take  []Key
	// Forget has holds to remove, with their workers. A hold stays if it has got a new owner since
	// the version Seen of the metadata.
	Forget []Key
	Seen   uint64
}

// Attach adds the edit to the tagged fields of a resource.
func (e *Edit) Attach(tags *kmsg.Tags) { tags.Set(tagged.OwnerEdit, wire.Append(nil, e)) }

// EditIn returns the edit in the tagged fields of a resource, or nil if there is none.
func EditIn(tags *kmsg.Tags) (edit *Edit, err error) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == tagged.OwnerEdit {
			edit, err = decodeEdit(value)
		}
	})
	return edit, err
}

func decodeEdit(b []byte) (*Edit, error) {
	e := &Edit{}
	if err := wire.Decode(b, e); err != nil {
		return nil, fmt.Errorf("decode the owners of a group: %w", err)
	}
	return e, nil
}

// Fields implements wire.Message.
func (e *Edit) Fields(f *wire.Fields) {
	const leastKey = 4
	e.By.Fields(f)
	for _, keys := range []*[]Key{&e.Begin, &e.Take, &e.Forget} {
		wire.ListOrNil(f, keys, leastKey, func(k *Key) { k.Fields(f) })
	}
	wire.Uint(f, &e.Seen)
}

// Fields implements wire.Message, in the format of server/metadata/FORMAT.md.
func (k *Key) Fields(f *wire.Fields) {
	wire.Byte(f, &k.Kind)
	f.Str(&k.Topic)
	PrincipalFields(f, &k.User)
	if k.Kind < Hold || k.Kind > Schedule {
		f.Fail(fmt.Errorf("owned things of kind %d are not known to this release", k.Kind))
	}
}

// Fields implements wire.Message, in the format of server/metadata/FORMAT.md.
func (o *Owner) Fields(f *wire.Fields) {
	PrincipalFields(f, &o.User)
	f.Str(&o.Host)
	if unknown := f.Bits(&o.Super, &o.Deleted); unknown != 0 {
		f.Fail(fmt.Errorf("the flags %#x of an owner are not known to this release", unknown))
	}
	PrincipalFields(f, &o.Founder)
	wire.Uint(f, &o.Since)
}

// PrincipalFields is the layout of a principal in the metadata.
func PrincipalFields(f *wire.Fields, p *acl.Principal) {
	f.Str(&p.Type)
	f.Str(&p.Name)
}
