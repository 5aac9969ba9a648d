package metadata

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"balsa/internal/invariant"
	"balsa/internal/wire"
)

// QuotaEntity identifies the clients that a client quota applies to (KIP-546). It is comparable, as
// a key of Image.Quotas.
type QuotaEntity struct {
	User, ClientID, IP QuotaName
}

// QuotaName is one part of a QuotaEntity.
type QuotaName struct {
	Match QuotaMatch
	Name  string // only with QuotaNamed
}

// QuotaMatch is the kind of a QuotaName. The numbers are on disk.
type QuotaMatch byte

const (
	// QuotaUnbound means that the entity does not depend on this part. It is the zero value.
	QuotaUnbound QuotaMatch = 0
	// QuotaNamed means a certain name.
	QuotaNamed QuotaMatch = 1
	// QuotaDefault means all names without an entity of their own.
	QuotaDefault QuotaMatch = 2
)

func (r QuotaChanged) fields(f *wire.Fields) Record {
	for _, n := range []*QuotaName{&r.Entity.User, &r.Entity.ClientID, &r.Entity.IP} {
		switch wire.Byte(f, &n.Match); n.Match {
		case QuotaUnbound, QuotaDefault:
		case QuotaNamed:
			f.Str(&n.Name)
		default:
			f.Fail(fmt.Errorf("quota entity of unknown kind %d", n.Match))
		}
	}
	f.Str(&r.Key)
	wire.Pointer(f, &r.Value, f.Float)
	if r.Value != nil && math.IsNaN(*r.Value) {
		invariant.Check(f.Reading(), "quota %s is no number", r.Key)
		f.Fail(fmt.Errorf("quota %s is no number", r.Key))
	}
	return r
}

// compare orders entities, so that equal images have equal snapshots.
func (e QuotaEntity) compare(other QuotaEntity) int {
	return cmp.Or(e.User.compare(other.User), e.ClientID.compare(other.ClientID), e.IP.compare(other.IP))
}

func (n QuotaName) compare(other QuotaName) int {
	return cmp.Or(cmp.Compare(n.Match, other.Match), strings.Compare(n.Name, other.Name))
}
