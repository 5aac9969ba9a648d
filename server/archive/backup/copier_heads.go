package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"balsa/internal/jsonform"
	"balsa/internal/textfile"
	"balsa/server/archive/lease"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

const (
	startedName = "started"
	// maxHeadBytes bounds an object that is not encrypted.
	maxHeadBytes = 4 << 20
)

// archiveHeads are the objects of an archive that are never encrypted, by their names. They say
// whose archive it is, and how far its nodes have written.
type archiveHeads map[string][]byte

// readHeads begins anew, a few times, if a lease moves to its next name meanwhile.
func readHeads(ctx context.Context, s *store.Opened) (h archiveHeads, err error) {
	const attempts = 3
	for attempt, moved := 0, true; attempt < attempts && moved && err == nil; attempt++ {
		h, moved, err = readHeadsOnce(ctx, s)
	}
	return h, err
}

func readHeadsOnce(ctx context.Context, s *store.Opened) (h archiveHeads, moved bool, err error) {
	leases, err := listComplete(ctx, s, lease.LeasesFolder)
	if err != nil {
		return nil, false, err
	}
	names := []string{lease.ClaimName, startedName}
	for _, name := range leases {
		// Other programs leave copies of a lease, such as node-1.json.bak.
		if !strings.HasSuffix(name, "/") && !strings.Contains(name, ".json.") {
			names = append(names, lease.LeasesFolder+"/"+name)
		}
	}
	h = archiveHeads{}
	for _, name := range names {
		switch content, err := store.ReadAll(ctx, s.Plain, name, maxHeadBytes); {
		case err == nil:
			h[name] = content
		case !errors.Is(err, store.ErrNotFound):
			return nil, false, err
		case path.Dir(name) == lease.LeasesFolder:
			moved = true
		}
	}
	return h, moved, nil
}

// headPosition has the fields of a claim or a lease that grow when a cluster goes on.
type headPosition struct {
	Promotion struct {
		Timeline int `json:"timeline"`
	} `json:"promotion"`
	Claim    *headPosition `json:"claim"`
	Sequence uint64        `json:"sequence"`
	Released bool          `json:"released"`
}

// parseHeadPosition returns the zero position for a missing or damaged object, and for a token.
func parseHeadPosition(content []byte) (p headPosition) {
	if json.Unmarshal(content, &p, jsonform.Lenient) != nil {
		return headPosition{}
	}
	if p.Claim != nil {
		p.Promotion = p.Claim.Promotion
	}
	return p
}

// after compares the timelines first, because the sequence begins anew in each.
func (p headPosition) after(q headPosition) bool {
	return cmp.Or(cmp.Compare(p.Promotion.Timeline, q.Promotion.Timeline), cmp.Compare(p.Sequence, q.Sequence)) > 0
}

// positions returns the position of each object. All objects of a lease count under the name of
// its head, with the latest position.
func (h archiveHeads) positions() map[string]headPosition {
	positions := map[string]headPosition{}
	for name, content := range h {
		if node, ok := lease.NodeOf(path.Base(name)); ok {
			name = lease.Name(node)
		}
		if p := parseHeadPosition(content); p.after(positions[name]) {
			positions[name] = p
		}
	}
	return positions
}

// begin checks both places, and makes the target an archive of the source's cluster. It returns the
// heads of the source.
func (j *Copier) begin(ctx context.Context) (archiveHeads, error) {
	own, err := lease.ReadClaim(ctx, j.From)
	if errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("%w: %s has no %s, so it is no archive",
			store.ErrSettings, j.From.Location, lease.ClaimName)
	}
	if err != nil {
		return nil, err
	}
	// The target is read first, so that another copy meanwhile cannot put it ahead.
	target, err := readHeads(ctx, j.To)
	if err != nil {
		return nil, fmt.Errorf("the target: %w", err)
	}
	source, err := readHeads(ctx, j.From)
	if err != nil {
		return nil, err
	}
	if err := j.checkTarget(ctx, own, source, target); err != nil {
		return nil, err
	}
	if target[lease.ClaimName] == nil {
		if _, err := j.To.Create(ctx, lease.ClaimName, withKey(source[lease.ClaimName], j.To.Key)); err != nil {
			return nil, err
		}
		j.To.Anchor(lease.ClaimName)
	}
	return source, j.writeHeads(ctx, source, []string{startedName}) // it keeps a restore from writing here
}

func (j *Copier) checkTarget(ctx context.Context, own lease.Claim, source, target archiveHeads) error {
	to := j.To.Location
	if from := j.From.Location; from != "" && (to == from || isInArchive(to, from)) {
		return refuseTarget("%s is the archive itself, or a part of it: choose an empty place", to)
	}
	if target[lease.ClaimName] == nil {
		names, err := listComplete(ctx, j.To, "")
		for _, folder := range []string{Root, catalog.Root, lease.LeasesFolder} {
			if slices.Contains(names, folder+"/") {
				return refuseTarget("%s has a folder %s but no %s: choose an empty place", to, folder, lease.ClaimName)
			}
		}
		return err
	}
	// Read returns the claim also if the key is another.
	switch found, err := lease.ReadClaim(ctx, j.To); {
	case found.Cluster != "" && (found.Cluster != own.Cluster || found.Archive != own.Archive):
		return refuseTarget("%s is another archive, of cluster %s: choose an empty place", to, found.Cluster)
	case found.Cluster != "" && found.Key != j.To.Key:
		return refuseTarget("%s has a copy with another key (%s, not %s): name that key, or choose an empty place",
			to, cmp.Or(found.Key, "none"), cmp.Or(j.To.Key, "none"))
	case err != nil:
		return err
	}
	inSource, inTarget := source.positions(), target.positions()
	for _, name := range slices.Sorted(maps.Keys(inTarget)) {
		if inTarget[name].after(inSource[name]) {
			return refuseTarget("the cluster has gone on writing to %s: its %s is ahead of the source's. "+
				"The source is the older one, and must not overwrite it", to, name)
		}
	}
	return nil
}

// isInArchive reports whether a place lies in one of an archive's folders.
func isInArchive(place, archive string) bool {
	archive, archiveHost, _ := strings.Cut(archive, " at ")
	place, host, _ := strings.Cut(place, " at ")
	return host == archiveHost && slices.ContainsFunc([]string{Root, catalog.Root, lease.LeasesFolder},
		func(folder string) bool { return strings.HasPrefix(place+"/", archive+"/"+folder+"/") })
}

// finish writes the heads that the source had at the beginning.
func (j *Copier) finish(ctx context.Context, source archiveHeads) error {
	target, err := readHeads(ctx, j.To)
	if err != nil {
		return err
	}
	now, err := readHeads(ctx, j.From)
	if err != nil {
		return err
	}
	own, err := lease.ReadClaim(ctx, j.From)
	if err != nil {
		return err
	}
	if err := j.checkTarget(ctx, own, now, target); err != nil { // a node may have started there meanwhile
		return err
	}
	j.result.InUse = !maps.EqualFunc(source, now, bytes.Equal)
	for _, p := range now.positions() {
		j.result.InUse = j.result.InUse || p.Sequence > 0 && !p.Released
	}
	names := slices.Sorted(maps.Keys(source))
	slices.Reverse(names) // a lease's renewal comes before the head that refers to it
	return j.writeHeads(ctx, source, names)
}

func (j *Copier) writeHeads(ctx context.Context, source archiveHeads, names []string) error {
	for _, name := range names {
		content, found := source[name]
		if !found {
			continue
		}
		if j.From.Key != j.To.Key {
			content = lease.Edit(content, func(b []byte) []byte { return withKey(b, j.To.Key) })
		}
		if err := store.PutChecked(ctx, j.To.Plain, name, bytes.NewReader(content), int64(len(content))); err != nil {
			return fmt.Errorf("copy %s: %w", name, err)
		}
	}
	return nil
}

// withKey sets the fingerprint in a claim, or in the claim that a lease repeats. It keeps all other
// fields, also those of later releases, and returns other objects as they are.
func withKey(content []byte, key string) []byte {
	var fields map[string]jsontext.Value
	switch err := json.Unmarshal(textfile.Decode(content), &fields, jsonform.Lenient); {
	case err != nil, fields["claim"] == nil && fields["cluster"] == nil:
		return content
	case fields["claim"] != nil:
		fields["claim"] = withKey(fields["claim"], key)
	case key == "":
		delete(fields, "key")
	default:
		fields["key"] = jsontext.Value(`"` + key + `"`) // it is hexadecimal
	}
	changed, _ := json.Marshal(fields, jsonform.Stable) //nolint:errchkjson // the fields were parsed from JSON
	return append(changed, '\n')
}
