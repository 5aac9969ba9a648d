package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
)

const (
	// auditWindow is how far back the audit looks at most. It covers the age of a snapshot, and
	// some hours to write the next.
	auditWindow = 30 * time.Hour
	// pagePause paces the audit: it waits that long for each page of a listing that it has paid for.
	pagePause = 5 * time.Second
	pageNames = 1000
	// auditLife is how long the last step of the audit counts as proof.
	auditLife = 2 * time.Minute
	// longestPause is the longest time between two steps. An idle cluster always takes it.
	longestPause = 50 * time.Second
	// sureLosses is the number of missing objects of an hour after which a listing is believed.
	sureLosses = 8
)

// Audit is the result of the controller's comparison of the backup with the store. It finds missing
// objects. It does not read their bytes, so it misses damage.
type Audit struct {
	// Lost counts the objects that are missing. From and To are the times of the first and the
	// last, in ms since 1970.
	Lost     int
	From, To int64

	at time.Time // of the last step
}

// Audit returns the latest result; zero unless this node is the controller.
func (w *Writer) Audit() Audit {
	if a := w.audited.Load(); a != nil {
		return *a
	}
	return Audit{}
}

// auditFrom returns the time of the oldest objects that the audit checks. With the present
// retention, Expire deletes none of them.
func (w *Writer) auditFrom(now time.Time) int64 {
	retained := now.Add(-time.Duration(w.Retention())).Truncate(time.Hour)
	return max(retained.UnixMilli(), now.Add(-auditWindow).UnixMilli())
}

// auditor has the objects that the lists of all nodes name. Each step compares some hours with the
// store: the present hour, all unchecked hours, and one older hour, round-robin.
type auditor struct {
	*Writer
	hours   map[string]*auditedHour
	from    int64  // older objects are left out
	expired int64  // a shorter retention has deleted the objects before it; see excuseExpired
	cursor  string // the older hour that was checked last
	// heads are from the leases. They are nil if the cluster has been busy since they were read.
	heads map[raft.NodeID]*lease.Progress
}

// auditedHour is the auditor's knowledge of one hour.
type auditedHour struct {
	objects map[name]finding
	listed  bool
}

// finding is the auditor's knowledge of one object.
type finding struct {
	expected bool // a list names it
	covered  bool // its own list has been read, or is part of one that has
	damaged  bool
	lost     bool
}

func (w *Writer) runAudit(ctx context.Context) {
	var a *auditor
	var busyDue, idleDue time.Time // of the next step
	for pause := time.Duration(0); timers.Sleep(ctx, pause); pause = time.Second {
		if w.Metadata(ctx, false) == nil {
			a = nil
			w.audited.Store(nil)
			continue
		}
		due := idleDue
		if a == nil {
			a, due = &auditor{Writer: w, hours: map[string]*auditedHour{}}, time.Time{}
		} else if !w.Idle() {
			a.heads, due = nil, busyDue
		}
		if time.Now().Before(due) {
			continue
		}
		pages, err := a.step(ctx, time.Now())
		w.Health.Report(health.Check, "the backup", err)
		busyDue = time.Now().Add(min(time.Duration(max(pages, 1))*pagePause, longestPause))
		if idleDue = time.Now().Add(longestPause); err != nil {
			idleDue = busyDue
		}
	}
}

// step returns the number of pages that it has listed.
func (a *auditor) step(ctx context.Context, now time.Time) (pages int, err error) {
	heads := a.heads
	if heads == nil {
		leases, _, err := lease.ReadAll(ctx, a.Store)
		if err != nil {
			return 1, err
		}
		if heads = headsIn(leases, a.Timeline); a.Idle() {
			a.heads = heads
		}
	}
	own := a.Lease.Progress()
	heads[a.Node] = &own // the store may have an older lease
	since := own.Since
	for _, head := range heads {
		if head.Since > 0 {
			since = min(since, head.Since)
		}
	}
	a.Suspect(since) // no list proves that earlier objects are complete
	a.from = max(a.auditFrom(now), since, a.expired)
	for _, head := range heads {
		a.expect(parseNames(head.Objects))
	}
	pages = 1
	for due := a.dueHours(now); len(due) > 0; due = a.newHours() {
		more, err := a.check(ctx, due)
		if pages += more; err != nil {
			return pages, err
		}
	}
	if err := a.excuseExpired(ctx, now); err != nil {
		return pages, err
	}
	a.conclude(now)
	return pages, nil
}

// excuseExpired leaves out the missing objects that a shorter retention has deleted. Expire deletes the
// oldest objects first, so they are older than that retention, and than all objects in the store.
func (a *auditor) excuseExpired(ctx context.Context, now time.Time) error {
	missing := a.result(now)
	if missing.Lost == 0 || missing.Lost == a.Audit().Lost {
		return nil
	}
	stored, err := readRetention(ctx, a.Store)
	if err != nil && !store.IsLoss(err) {
		return err
	}
	allowed := time.UnixMilli(stored.replacedBy(a.Retention(), now.UnixMilli()).expired).Truncate(time.Hour).UnixMilli()
	if missing.From >= allowed {
		return nil
	}
	r, err := newReader(ctx, a.Store, a.Timeline)
	if err != nil {
		return err
	}
	oldest, err := r.oldest(ctx, 0, func(name) bool { return true })
	if err != nil && !errors.Is(err, ErrNoBackup) {
		return err
	}
	if missing.From <= oldest.time { // an interrupted Expire leaves a part of a round
		a.expired = max(a.expired, min(allowed, oldest.time+1))
		a.from = max(a.from, a.expired)
		a.Suspect(a.expired - 1) // the audit proves nothing about earlier snapshots
	}
	return nil
}

func (a *auditor) hour(hour string) *auditedHour {
	if a.hours[hour] == nil {
		a.hours[hour] = &auditedHour{objects: map[name]finding{}}
	}
	return a.hours[hour]
}

func (a *auditor) note(n name, change func(*finding)) {
	if n.time >= a.from {
		h := a.hour(hourOf(n.time))
		f := h.objects[n]
		change(&f)
		h.objects[n] = f
	}
}

// expect takes in a list of objects.
func (a *auditor) expect(list []name) {
	oldest, _ := link(list)
	for _, n := range list {
		a.note(n, func(f *finding) { f.expected, f.covered = true, f.covered || n != oldest })
	}
}

// dueHours forgets the hours before the window, and returns those to check.
func (a *auditor) dueHours(now time.Time) []string {
	maps.DeleteFunc(a.hours, func(hour string, _ *auditedHour) bool { return hour < hourOf(a.from) })
	for t := time.UnixMilli(a.from).Truncate(time.Hour); !t.After(now); t = t.Add(time.Hour) {
		a.hour(hourOf(t.UnixMilli()))
	}
	due := a.newHours()
	var older []string
	for hour, h := range a.hours {
		if hour >= hourOf(now.Add(-auditLife).UnixMilli()) {
			due = append(due, hour)
		} else if len(h.objects) > 0 {
			older = append(older, hour)
		}
	}
	if slices.Sort(older); len(older) > 0 {
		next, found := slices.BinarySearch(older, a.cursor)
		if found {
			next++
		}
		a.cursor = older[next%len(older)]
		due = append(due, a.cursor)
	}
	slices.Sort(due)
	return slices.Compact(due)
}

// newHours returns the hours that have never been checked.
func (a *auditor) newHours() (hours []string) {
	for hour, h := range a.hours {
		if !h.listed {
			hours = append(hours, hour)
		}
	}
	return hours
}

// listing is the content of an hour in the store.
type listing struct {
	names []name
	lists map[name][]name // of the rounds that were read
	// damaged are the rounds that could not be read.
	damaged []name
}

// check compares some hours with the store, and returns the number of pages that it has listed.
func (a *auditor) check(ctx context.Context, hours []string) (pages int, err error) {
	listings := map[string]listing{}
	for read := range readAhead(ctx, each(hours), aheadObjects, a.survey) {
		if read.err != nil {
			return pages, read.err
		}
		listings[read.key], pages = read.value, pages+1+len(read.value.names)/pageNames
	}
	for _, s := range listings {
		for round, list := range s.lists {
			a.note(round, func(f *finding) { f.covered = true })
			a.expect(list)
		}
		for _, round := range s.damaged {
			a.note(round, func(f *finding) { f.covered, f.damaged = true, true })
		}
	}
	for hour, s := range listings {
		if err := a.compare(ctx, a.hours[hour], s.names); err != nil {
			return pages, err
		}
		a.hours[hour].listed = true
	}
	return pages, nil
}

// survey lists an hour, and reads the rounds whose lists are not known. It changes nothing in the
// auditor, so several may run at once.
func (a *auditor) survey(ctx context.Context, hour string) (listing, error) {
	bases, err := a.Store.List(ctx, a.Timeline.hour(hour))
	if err != nil {
		return listing{}, err
	}
	s := listing{names: parseNames(bases), lists: map[name][]name{}}
	r, covered := Reader{store: a.Store, timeline: a.Timeline}, map[name]bool{}
	for _, n := range slices.Backward(s.names) {
		if !n.isRound() || n.time < a.from || covered[n] || a.hours[hour].objects[n].covered {
			continue
		}
		var table entriesTable
		switch _, _, err := r.table(ctx, n, &table); {
		case store.IsLoss(err):
			s.damaged = append(s.damaged, n)
		case err != nil:
			return s, err
		default:
			s.lists[n] = table.before
			oldest, _ := link(table.before)
			for _, listed := range table.before {
				covered[listed] = covered[listed] || listed != oldest
			}
		}
	}
	return s, nil
}

// compare notes which of an hour's objects are missing.
func (a *auditor) compare(ctx context.Context, h *auditedHour, names []name) error {
	present := make(map[name]bool, len(names))
	for _, n := range names {
		present[n] = true
	}
	var absent []name
	for n, f := range h.objects {
		if f.expected && !f.lost && !present[n] {
			absent = append(absent, n)
		}
		f.lost = f.expected && (f.damaged || f.lost && !present[n])
		h.objects[n] = f
	}
	slices.SortFunc(absent, compareNames)
	sure := 0
	for _, n := range slices.Backward(absent) { // the newest may only be missing in the listing
		if sure < sureLosses {
			if found, err := exists(ctx, a.Store, a.Timeline.path(n)); err != nil {
				return err
			} else if found {
				continue
			}
		}
		sure++
		a.note(n, func(f *finding) { f.lost = true })
	}
	return nil
}

// result counts the missing objects.
func (a *auditor) result(now time.Time) *Audit {
	result := &Audit{at: now}
	for _, h := range a.hours {
		for n, f := range h.objects {
			if !f.lost || n.time < a.from {
				continue
			}
			if result.Lost++; result.From == 0 || n.time < result.From {
				result.From = n.time
			}
			result.To = max(result.To, n.time)
		}
	}
	return result
}

// conclude publishes the result, and asks for new snapshots after a loss.
func (a *auditor) conclude(now time.Time) {
	result := a.result(now)
	if result.Lost > a.Audit().Lost {
		a.Logger.Warn("the store has lost objects of the backup: partitions that depend on them get new snapshots",
			"objects", result.Lost, "from", FormatTime(result.From), "to", FormatTime(result.To))
	}
	a.Suspect(result.To)
	a.audited.Store(result)
}
