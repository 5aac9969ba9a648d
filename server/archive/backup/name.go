package backup

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"balsa/internal/wire"
	"balsa/raft"
)

// Root is the folder of the store that has the backup. It has a folder for each hour, so that a
// restore lists only the hours that it needs.
const Root = "backup"

const hourLayout = "2006-01-02T15Z"

// kind is the suffix of an object's name.
type kind string

const (
	kindEntries   kind = "entries"   // entriesTable, and the chunks that it lists
	kindSnapshots kind = "snapshots" // snapshotsTable, and the chunks of small snapshots
	kindChunks    kind = "chunks"    // chunks of a large snapshot, without a table
	kindMetadata  kind = "metadata"  // metadataTable and tieredTable, or changesTable
	kindIndex     kind = "index"     // indexTable
)

// name names an object. Names sort by time, and the parts of one round in their order.
type name struct {
	time  int64 // of the round, in ms since 1970
	node  raft.NodeID
	part  int32
	nonce uint32
	kind  kind
}

func newName(at int64, node raft.NodeID, part int, k kind) name {
	return name{time: at, node: node, part: int32(part), nonce: rand.Uint32(), kind: k}
}

func hourOf(at int64) string { return time.UnixMilli(at).UTC().Format(hourLayout) }

func (n name) base() string {
	return fmt.Sprintf("%013d-%d-%04d-%08x.%s", n.time, n.node, n.part, n.nonce, n.kind)
}

// isRound reports whether the object is the first of a round. Only that lists earlier objects.
func (n name) isRound() bool { return n.kind == kindEntries && n.part == 0 }

// parseNames skips the names that are not those of the backup.
func parseNames(bases []string) (names []name) {
	for _, base := range bases {
		if n, ok := parseName(base); ok {
			names = append(names, n)
		}
	}
	return names
}

// parseName is the inverse of base.
func parseName(base string) (n name, ok bool) {
	stem, suffix, _ := strings.Cut(base, ".")
	var numbers [4]int64 // fmt.Sscanf would take seconds for the names of a week
	for i, radix := range [...]int{10, 10, 10, 16} {
		var number string
		number, stem, _ = strings.Cut(stem, "-")
		numbers[i], _ = strconv.ParseInt(number, radix, 64) // the comparison below fails too
	}
	n = name{time: numbers[0], node: raft.NodeID(numbers[1]), part: int32(numbers[2]), nonce: uint32(numbers[3])}
	for _, n.kind = range [...]kind{kindEntries, kindSnapshots, kindChunks, kindMetadata, kindIndex} {
		if suffix == string(n.kind) {
			return n, n.base() == base
		}
	}
	return name{}, false
}

func (n *name) fields(f *wire.Fields) {
	base := n.base()
	if f.Str(&base); f.Reading() {
		var ok bool
		if *n, ok = parseName(base); !ok {
			f.Fail(fmt.Errorf("%q is no name of an object", base))
		}
	}
}
