package lease

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"balsa/server/platform/store"
)

// maxBytes bounds a lease that is read.
const maxBytes = 4 << 20

// nodePrefix begins the base names of all objects of a node.
func nodePrefix(node int32) string { return fmt.Sprintf("node-%d.", node) }

// Name returns the name of the head of a node's lease.
func Name(node int32) string { return LeasesFolder + "/" + nodePrefix(node) + "json" }

// NodeOf returns the node to which an object in LeasesFolder belongs, by its base name.
func NodeOf(base string) (node int32, ok bool) {
	_, err := fmt.Sscanf(base, "node-%d.", &node)
	return node, err == nil
}

// tokenPrefix begins the base names of a node's tokens. A process creates one when it takes the
// lease over.
func tokenPrefix(node int32) string { return nodePrefix(node) + tokenKind }

// The kinds of a node's objects, beside the head.
const tokenKind, renewalKind, heartbeatKind = "after-", "renewal-", "heartbeat-"

// seriesName returns the store.Series.Base of the renewals or the heartbeats of a process.
func seriesName(node int32, kind, process string) string {
	return LeasesFolder + "/" + nodePrefix(node) + kind + process
}

// readObject returns nil if the object is missing or damaged.
func readObject(ctx context.Context, s *store.Opened, name string, node int32) (*Lease, error) {
	b, err := store.ReadAll(ctx, s.Plain, name, maxBytes)
	if err != nil && !store.IsLoss(err) {
		return nil, err
	}
	return parse(b, node), nil
}

// Read returns the latest state of a node's lease, or nil if it is missing or damaged.
func Read(ctx context.Context, s *store.Opened, node int32) (*Lease, error) {
	return read(ctx, s, node, nil)
}

// readAttempts bounds how often a lease is read while its holder changes the names.
const readAttempts = 3

// read is Read with a recent listing of LeasesFolder, which may be nil.
func read(ctx context.Context, s *store.Opened, node int32, names []string) (*Lease, error) {
	for range readAttempts {
		head, err := readObject(ctx, s, Name(node), node)
		if head == nil || !head.Continued {
			return head, err
		}
		if names == nil {
			if names, err = s.Plain.List(ctx, LeasesFolder); err != nil {
				return nil, err
			}
		}
		l, err := readSeries(ctx, s, head, renewalKind, names)
		if l != nil && l.PauseNanos > 0 {
			var beat *Lease
			if beat, err = readSeries(ctx, s, head, heartbeatKind, names); beat.follows(l) {
				l = beat
			}
		}
		if err != nil {
			return nil, err
		}
		if l != nil {
			return l, nil
		}
		names = nil
	}
	return nil, nil
}

// follows reports whether l is a later heartbeat of the same version. l may be nil.
func (l *Lease) follows(earlier *Lease) bool {
	return l != nil && l.Version == earlier.Version && l.Count > earlier.Count
}

// readSeries returns the last write in a series of the head's process, or nil.
func readSeries(ctx context.Context, s *store.Opened, head *Lease, kind string, names []string) (*Lease, error) {
	var last *Lease
	for _, name := range names {
		if _, ok := store.SeriesNumber(path.Base(seriesName(head.Node, kind, head.Process)), name); !ok {
			continue
		}
		l, err := readObject(ctx, s, LeasesFolder+"/"+name, head.Node)
		if err != nil {
			return nil, err
		}
		if l != nil && (last == nil || l.Count > last.Count) {
			last = l
		}
	}
	return last, nil
}

// ReadAll returns the leases of all nodes. lost are the nodes whose lease is missing or damaged.
func ReadAll(ctx context.Context, s *store.Opened) (leases []*Lease, lost []int32, err error) {
	names, err := s.Plain.List(ctx, LeasesFolder)
	if err != nil {
		return nil, nil, err
	}
	var nodes []int32
	for _, name := range names {
		if node, ok := NodeOf(name); ok && !slices.Contains(nodes, node) &&
			(name == path.Base(Name(node)) || strings.HasPrefix(name, tokenPrefix(node))) {
			nodes = append(nodes, node)
		}
	}
	for _, node := range nodes {
		switch l, err := read(ctx, s, node, names); {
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
