package process

import (
	"cmp"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Load takes the processor from goroutines that are about to take a lock, as a busy machine does.
type Load interface {
	// wait returns for how long the caller loses the processor.
	wait() time.Duration
}

// upTo returns a duration in the three orders of magnitude below longest, which are equally likely.
func upTo(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Pow(10, -3*rand.Float64()))
}

// Busy hits all locks alike. On average it costs each lock the same time, for any Longest.
type Busy struct{ Longest time.Duration }

func (b *Busy) wait() time.Duration {
	const mean = 10 * time.Microsecond
	if rand.Float64() < min(0.2, 7*float64(mean)/float64(b.Longest)) {
		return upTo(b.Longest)
	}
	return 0
}

// Stalls hits only the locks in some functions, but often and for long. Races hide in functions
// that run seldom, and Busy nearly always misses those.
type Stalls struct {
	choice  Choice
	longest time.Duration
	hit     func(function string, d time.Duration)
	// sites holds the only value. It is its own lock, because taking a sync.Mutex would call wait.
	sites chan sites
}

type sites struct {
	byStack map[stack]*site
	byName  map[string]*site
}

// stack identifies the latest calls of a goroutine. It reaches the caller of a site's function.
type stack = [7]uintptr

// Choice says which functions stall.
type Choice struct {
	Seed  uint64
	Among []string // how their full names begin
	OneIn int
	// Rest is how much longer a function rests for each call since its last stall. So the other work
	// goes on at its usual speed, and overtakes the functions that stall.
	Rest time.Duration
	// CallsOneIn replaces the rests if it is not 0: each call stalls by chance. That suits a function
	// that many Raft groups call at the same moment.
	CallsOneIn int
}

// NewStalls returns a load that calls hit for each stall.
func NewStalls(choice Choice, longest time.Duration, hit func(function string, d time.Duration)) *Stalls {
	s := &Stalls{choice, longest, hit, make(chan sites, 1)}
	s.sites <- sites{map[stack]*site{}, map[string]*site{}}
	return s
}

// site is a call of Lock.
type site struct {
	function string // empty: it never stalls
	rests    time.Time
	calls    int // since its last stall
}

func (s *Stalls) wait() time.Duration {
	function, d := s.next()
	if d > 0 {
		s.hit(function, d) // it may take a lock, and so call wait
	}
	return d
}

// next returns the function that is about to take a lock, and for how long it stalls.
func (s *Stalls) next() (function string, d time.Duration) {
	known, calls := <-s.sites, currentStack()
	defer func() { s.sites <- known }()
	at := known.byStack[calls]
	if at == nil {
		const skipped = 6 // Callers, next, wait, Process.BeforeLock, the runtime's hook, Lock
		var callers [2]uintptr
		runtime.Callers(skipped, callers[:])
		at = s.newSite(callers)
		at = cmp.Or(known.byName[at.function], at)
		known.byStack[calls], known.byName[at.function] = at, at
	}
	spared := time.Until(at.rests) > 0
	if n := s.choice.CallsOneIn; n > 0 && at.function != "" {
		spared = rand.IntN(n) != 0
	}
	if at.calls++; at.function == "" || spared {
		return "", 0
	}
	d = s.longest/10 + rand.N(s.longest)
	at.rests, at.calls = time.Now().Add(2*d+time.Duration(at.calls)*s.choice.Rest), 0
	return at.function, d
}

// newSite decides by the names of a function and its caller, which are the same in the next build.
func (s *Stalls) newSite(callers [2]uintptr) *site {
	frames := runtime.CallersFrames(callers[:])
	function, _ := frames.Next()
	caller, _ := frames.Next()
	if !slices.ContainsFunc(s.choice.Among, func(prefix string) bool { return strings.HasPrefix(function.Function, prefix) }) {
		return &site{}
	}
	name := function.Function + " < " + caller.Function
	hash := fnv.New64a()
	hash.Write([]byte(name))
	if rand.New(rand.NewPCG(hash.Sum64(), s.choice.Seed)).IntN(s.choice.OneIn) != 0 { //nolint:gosec // must be repeatable
		return &site{}
	}
	return &site{function: name}
}
