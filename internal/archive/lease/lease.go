package lease

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"balsa/internal/archive/store"
)

// Lease is the content of a node's object. It is not encrypted, like the claim.
type Lease struct {
	// Claim repeats the archive's claim, so that its loss can be mended.
	Claim Claim `json:"claim"`
	Node  int32 `json:"node"`
	Version
	Renewed  time.Time `json:"renewed"`
	Holder   string    `json:"holder"`             // the host and the data directory
	Instance string    `json:"instance,omitempty"` // see platform.Platform.Instance
	Released bool      `json:"released,omitempty"` // the process has stopped cleanly
	Backup   *Progress `json:"backup,omitempty"`   // nil without the setting backup
}

// Version names one renewal of a lease.
type Version struct {
	Process  string `json:"process"` // random, new at each start
	Sequence uint64 `json:"sequence"`
}

// maxBytes bounds a lease that is read.
const maxBytes = 4 << 20

func baseName(node int32) string { return fmt.Sprintf("node-%d.json", node) }

// Name returns the name of a node's lease in the store.
func Name(node int32) string { return LeasesFolder + "/" + baseName(node) }

// tokenPrefix begins the base names of a node's tokens. A process creates one when it takes the
// lease over.
func tokenPrefix(node int32) string { return fmt.Sprintf("node-%d.after-", node) }

// Read returns the lease of a node, or nil if it is missing or damaged.
func Read(ctx context.Context, s *store.Opened, node int32) (*Lease, error) {
	b, err := store.ReadAll(ctx, s.Plain, Name(node), maxBytes)
	if err != nil && !store.IsLoss(err) {
		return nil, err
	}
	l := new(Lease)
	if valid := isIntact(b) && json.Unmarshal(b, l) == nil && l.Process != "" && l.Node == node; !valid {
		l = nil
	}
	return l, nil
}

func (l *Lease) write(ctx context.Context, s *store.Opened) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	fields := bytes.TrimSuffix(b, []byte("}"))
	b = append(fields, checksumOf(fields)...)
	return s.Plain.Put(ctx, Name(l.Node), bytes.NewReader(b), int64(len(b)))
}

// checksumField begins the last field of a lease. It covers the bytes before it. A lease with a
// changed byte may still be JSON, and would then pass for that of another process.
const checksumField = `,"crc32c":`

// checksumOf returns the end of a lease's object.
func checksumOf(fields []byte) string {
	return fmt.Sprintf("%s%d}", checksumField, crc32.Checksum(fields, crc32.MakeTable(crc32.Castagnoli)))
}

// isIntact reports whether an object has the right checksum, or none.
func isIntact(b []byte) bool {
	end := bytes.LastIndex(b, []byte(checksumField))
	return end < 0 || string(bytes.TrimSpace(b[end:])) == checksumOf(b[:end])
}

// Edit returns the object of a lease with a changed JSON, and a checksum for that. change gets the
// JSON without the checksum. A damaged object is returned as it is, so it stays damaged.
func Edit(object []byte, change func([]byte) []byte) []byte {
	end := bytes.LastIndex(object, []byte(checksumField))
	switch {
	case end < 0:
		return change(object)
	case !isIntact(object):
		return object
	}
	changed := change(append(bytes.Clone(object[:end]), '}'))
	fields := bytes.TrimSuffix(bytes.TrimSpace(changed), []byte("}"))
	return append(fields, checksumOf(fields)...)
}

// ReadAll returns the leases of all nodes. lost are the nodes whose lease is missing or damaged.
func ReadAll(ctx context.Context, s *store.Opened) (leases []*Lease, lost []int32, err error) {
	names, err := s.Plain.List(ctx, LeasesFolder)
	if err != nil {
		return nil, nil, err
	}
	var nodes []int32
	for _, name := range names {
		var node int32
		if _, err := fmt.Sscanf(name, "node-%d.", &node); err == nil && !slices.Contains(nodes, node) &&
			(name == baseName(node) || strings.HasPrefix(name, tokenPrefix(node))) {
			nodes = append(nodes, node)
		}
	}
	for _, node := range nodes {
		switch l, err := Read(ctx, s, node); {
		case err != nil:
			return nil, nil, err
		case l == nil:
			lost = append(lost, node)
		default:
			leases = append(leases, l)
		}
	}
	return leases, lost, nil
}

// ReadOrRecoverClaim is ReadClaim, but takes the claim from the leases if its object is missing or
// damaged. It then returns lost. The archive must have had a claim before.
func ReadOrRecoverClaim(ctx context.Context, s *store.Opened) (c Claim, lost bool, err error) {
	c, claimErr := ReadClaim(ctx, s)
	if !isClaimLost(claimErr) {
		return c, false, claimErr
	}
	// A folder without its anchor answers no request. Here the leases prove that it is mounted.
	s.Anchor("")
	leases, _, err := ReadAll(ctx, s)
	if err != nil || len(leases) == 0 {
		s.Anchor(ClaimName)
		return c, false, cmp.Or(err, claimErr)
	}
	c = latest(leases).Claim
	return c, true, c.checkReadable(s)
}

// latest returns the lease that was renewed last. It has the cluster's present settings,
// whereas the lease of a removed node stays as it was: it fences that node's images.
func latest(leases []*Lease) *Lease {
	return slices.MaxFunc(leases, func(a, b *Lease) int {
		return cmp.Or(cmp.Compare(a.Claim.Timeline(), b.Claim.Timeline()), a.Renewed.Compare(b.Renewed))
	})
}

// BackupIsOn reports whether the cluster of these leases has the setting backup.
func BackupIsOn(leases []*Lease) bool { return len(leases) > 0 && latest(leases).Backup != nil }
