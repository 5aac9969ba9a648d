package lanes

import (
	"github.com/cespare/xxhash/v2"
	"github.com/google/btree"

	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/share"
)

// Rules say how a group's records are selected. If they change, the caller makes a new Index.
type Rules struct {
	Fair       bool // the key with the fewest records in flight goes first; equal ones take turns
	Ordered    bool // the records of a key go out in order, to one member at a time
	Limited    bool // keys have limits: see SetLimits
	Priorities bool // records have priorities; not with Ordered
	// Filtered says that the group does not want all records. The index then never prescans,
	// because the window would count the unwanted records before the prescanned ones as waiting.
	Filtered bool
	// MaxRank, unless it is 0, gives records strict priorities up to this share.Record.Rank. It
	// excludes Priorities and Ordered.
	MaxRank uint8
}

// Keyed says whether the index needs the keys of records.
func (r Rules) Keyed() bool { return r.Fair || r.holdsKeys() }

// Prioritized says whether the index needs the priorities of records.
func (r Rules) Prioritized() bool { return r.Priorities || r.MaxRank > 0 }

// holdsKeys says whether a key may have to wait although workers are free.
func (r Rules) holdsKeys() bool { return r.Ordered || r.Limited }

// Bounds limit the memory of an Index. At a bound it asks for no more records until earlier ones
// are delivered.
type Bounds struct {
	Lanes   int // so about as many keys
	Bytes   int // of the offsets in all lanes
	Runs    int // of the window
	Charges int // at this bound, keys with a rate wait until charges are forgotten
	// Late bounds the ranges that came back after a delay or a release. Each takes 16 bytes, and a
	// fraction of that in a new Index: see Scattered.
	Late int
}

// KeyHash returns the value of share.Record.Key for a key. Charges store it, so it must never change.
// Keys with the same hash share their limits, which happens to one pair in 10^19.
func KeyHash(key []byte) uint64 {
	if key == nil {
		return 0
	}
	return max(xxhash.Sum64(key), 1)
}

// Index is the index of one group in one partition. See the package comment.
type Index struct {
	leader *share.Leader
	rules  Rules
	bounds Bounds
	// crowded means that all indexes of the node together are at their limit: see SetCrowded.
	crowded bool

	levels  []level // the most urgent first
	turns   turns
	fetches uint32 // the last Fetch.number
	inHighs bool   // the last record that was delivered had high priority
	short   int    // responses in a row that have ended early; see ahead
	lanes   int
	bytes   int // that lanes need for their offsets
	late    int // ranges in lanes that came out of order

	next share.Offset // the records below it were fed
	// Those with high priority were also fed from prescannedFrom up to prescanned, which is at
	// least next.
	prescannedFrom, prescanned share.Offset

	returned offsets // records that are available again, and in no lane yet
	unwanted offsets // fed, and to be discarded when the window passes them
	unknown  offsets // records in flight whose keys were not fed yet

	limits   limits
	inFlight map[uint64]int32       // by key
	watched  *btree.BTreeG[watched] // records whose next change may open a lane
	found    []watched              // reused by watchedIn
	// inherited is watched.charged for the records that were in flight before the index.
	inherited int64
	alarms    heap[alarm]
	gone      *share.Range // has all records that were given up since the last Tidy; nil: none
}

// level has the lanes of one priority.
type level struct {
	lanes     map[uint64]*lane // by key
	most      int              // lanes that the map has had
	heap      heap[*lane]      // the open ones
	waiting   int64            // records in all lanes
	open      int64            // records in open lanes
	overtaken int              // more urgent records that were delivered since its last turn, while it waited
}

// lane has the waiting records of one key in one level.
type lane struct {
	offsets
	key      uint64
	load     int32 // see Index.load; the heap is sorted by it, and then by rank
	rank     int64
	turn     int64 // of a fair group: the rank that it has after its last turn
	alarm    int64 // the time of its alarm; 0: none
	position int32 // in the heap; -1: it is not open
	held     hold
	fetch    uint32 // the number of the last Fetch that acquired records of it
	count    int32  // by that fetch
}

// New returns the index of a window. It has no records yet.
func New(leader *share.Leader, rules Rules, bounds Bounds) *Index {
	x := &Index{
		leader: leader, rules: rules, bounds: bounds, next: leader.Start(), prescanned: leader.Start(),
		limits: limits{usual: keylimit.Limit{InFlight: keylimit.Unlimited}},
		alarms: heap[alarm]{less: func(a, b alarm) bool { return a.at < b.at }},
	}
	x.levels = make([]level, max(int(priority.High-priority.Low), int(rules.MaxRank))+1)
	for i := range x.levels {
		x.levels[i].heap = heap[*lane]{
			less:  func(a, b *lane) bool { return a.load < b.load || a.load == b.load && a.rank < b.rank },
			moved: func(l *lane, to int) { l.position = int32(to) },
		}
	}
	if rules.Priorities && !rules.Filtered {
		x.prescannedFrom, x.prescanned = leader.HighFrom(), leader.HighFrom()
	}
	if n, _ := leader.Charges(); n > 0 {
		x.inherited = unknownCharge
	}
	if rules.Keyed() {
		x.inFlight, x.watched = map[uint64]int32{}, btree.NewG(16, func(a, b watched) bool { return a.offset < b.offset })
		for r := range leader.InFlight() {
			x.unknown.add(share.Range{First: r.First, Last: r.Last})
		}
	}
	return x
}

// Rules returns the rules of the index.
func (x *Index) Rules() Rules { return x.rules }

func (x *Index) levelOf(p priority.Level) *level {
	if !x.rules.Priorities {
		p = priority.Normal
	}
	return &x.levels[priority.High-p]
}

// levelFor returns the level of a record.
func (x *Index) levelFor(r share.Record) *level {
	if most := x.rules.MaxRank; most > 0 {
		return &x.levels[most-min(r.Rank, most)]
	}
	return x.levelOf(r.Priority)
}

// add adds waiting records to their lane.
func (x *Index) add(v *level, key uint64, r share.Range, now int64) {
	if !x.rules.Keyed() {
		key = 0
	}
	l := v.lanes[key]
	if l == nil {
		if v.lanes == nil {
			v.lanes = map[uint64]*lane{}
		}
		l = &lane{key: key, position: -1}
		if x.rules.Fair {
			l.turn = x.turns.join(key)
		}
		v.lanes[key] = l
		x.lanes, v.most = x.lanes+1, max(v.most, len(v.lanes))
	}
	leads := l.empty() || r.First < l.first().First
	x.change(v, l, func() { l.add(r) })
	if leads {
		x.refresh(v, l, now)
	}
}

// change keeps the sums right while f changes the offsets of a lane.
func (x *Index) change(v *level, l *lane, f func()) {
	n, size, late := l.n, l.size(), l.lateRanges()
	f()
	x.bytes, x.late = x.bytes+l.size()-size, x.late+l.lateRanges()-late
	if v.waiting += l.n - n; l.position >= 0 {
		v.open += l.n - n
	}
}

// trim drops the first records of a lane that no longer wait. It returns the state of the first one
// that does, unless the lane is empty then.
func (x *Index) trim(v *level, l *lane) (first share.Run) {
	for !l.empty() {
		first = x.leader.At(l.first().First)
		if first.State == share.Available && (first.Until == 0 || x.keepsOrder(l.key)) {
			break
		}
		x.change(v, l, func() { l.dropBelow(first.Last + 1) })
	}
	return first
}

// keepsOrder says whether the records of a key go out in order. Their lane then has the delayed
// ones, too.
func (x *Index) keepsOrder(key uint64) bool { return x.rules.Ordered && key != 0 }

// refresh opens, holds or removes a lane, as its first record and its key demand.
func (x *Index) refresh(v *level, l *lane, now int64) {
	first := x.trim(v, l)
	if l.empty() {
		x.close(v, l)
		x.bytes, x.lanes = x.bytes-l.size(), x.lanes-1
		if delete(v.lanes, l.key); len(v.lanes) == 0 && v.most > smallMap {
			v.lanes, v.most = nil, 0 // a map keeps the memory of deleted keys
		}
		return
	}
	if l.held = x.holdOf(l, first, now); l.held != notHeld {
		x.close(v, l)
		return
	}
	if l.load, l.rank = x.load(l.key), l.turn; !x.rules.Fair {
		l.rank = int64(l.first().First)
	}
	if l.position >= 0 {
		v.heap.fix(int(l.position))
		return
	}
	v.heap.push(l)
	v.open += l.n
}

// smallMap is a number of keys whose map is not worth freeing.
const smallMap = 1024

// close takes a lane out of the heap.
func (x *Index) close(v *level, l *lane) {
	if l.position >= 0 {
		v.heap.remove(int(l.position))
		l.position, v.open = -1, v.open-l.n
	}
}

// front returns the first open lane of a level, or nil. Lanes in the heap are checked only here,
// when they come first.
func (x *Index) front(v *level, now int64) *lane {
	for len(v.heap.items) > 0 {
		l := v.heap.items[0]
		if x.refresh(v, l, now); l.position == 0 {
			return l
		}
	}
	return nil
}

// Open returns about how many of the records that were fed may be delivered now. It is 0 exactly if
// none may.
func (x *Index) Open(now int64) (n int64) {
	for i := range x.levels {
		x.front(&x.levels[i], now)
		n += x.levels[i].open
	}
	return n
}

// SetMaxRuns changes Bounds.Runs.
func (x *Index) SetMaxRuns(n int) { x.bounds.Runs = n }

// Memory estimates the bytes of the index and of its window.
func (x *Index) Memory() int {
	const laneBytes, runBytes, lateBytes = 160, 9, 16
	return x.lanes*laneBytes + x.bytes + x.unwanted.size() + x.leader.Runs()*runBytes + x.late*lateBytes
}

// SetCrowded lowers the Bounds, or ends that. A crowded index still takes enough records for its
// group to go on.
func (x *Index) SetCrowded(crowded bool) { x.crowded = crowded }

// Full says whether the index is at one of its Bounds for new records.
func (x *Index) Full() bool { return x.exceeds(x.bounds, x.next) }

// exceeds says whether bounds forbid to feed the records from an offset on. Those in the window are fed
// however many runs it has, because it shrinks only when they are delivered.
func (x *Index) exceeds(b Bounds, from share.Offset) bool {
	if x.crowded {
		b.Lanes, b.Bytes, b.Runs = min(b.Lanes, 200), min(b.Bytes, 16<<10), min(b.Runs, 4000)
	}
	return x.lanes >= b.Lanes || x.bytes+x.unwanted.size() >= b.Bytes || from >= x.leader.End() && x.leader.Runs() >= b.Runs
}

// Scattered says whether the caller should make a new Index, which needs less memory.
func (x *Index) Scattered() bool { return x.late+x.returned.lateRanges() > x.bounds.Late }

// Prune drops the first records of held lanes if they have expired or were cancelled. Nothing else would
// before their lanes open. Call it now and then.
func (x *Index) Prune(now int64) {
	gone := x.gone
	if x.gone = nil; gone == nil {
		return
	}
	for i := range x.levels {
		for _, l := range x.levels[i].lanes {
			if first := l.first().First; l.held != notHeld && gone.First <= first && first <= gone.Last {
				x.refresh(&x.levels[i], l, now)
			}
		}
	}
}

// RefreshAll refreshes all lanes, after their limits or charges have changed.
func (x *Index) RefreshAll(now int64) {
	for i := range x.levels {
		for _, l := range x.levels[i].lanes {
			x.refresh(&x.levels[i], l, now)
		}
	}
}

// Empty says whether no lane has a record.
func (x *Index) Empty(now int64) bool { return x.Open(now) == 0 && x.lanes == 0 }
