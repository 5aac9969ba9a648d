package backup

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"balsa/server/metadata"
)

// reportRounds is the number of rounds in a Report. A node with a slow store skips some, so the
// nodes must look back for one that all have.
const reportRounds = 12

// prover is the state from which a Writer makes its Report. A round is reported one round later.
// By then a reader takes it for complete, and a leader that was deposed before its cut has noticed.
type prover struct {
	// cut and at are the last round's cut and the time of its objects. cut is 0 if that round proves
	// nothing.
	cut, at     int64
	suspectUpTo int64
	rounds      []int64 // that were reported

	metadataSince int64
	topics        map[metadata.TopicID]TopicProof
	image         *metadata.Image // that has these topics

	// stale says that the lists of the last Report are out of date. version is Journal.Changed for them.
	stale   bool
	version uint64
}

// Report returns the node's latest proof.
func (w *Writer) Report() *Report {
	if r := w.report.Load(); r != nil && r.SuspectUpTo == w.suspectUpTo.Load() {
		return r
	}
	return &Report{Archive: w.Archive, SuspectUpTo: w.suspectUpTo.Load()}
}

// prove reports the previous round, and notes which groups are whole now. image is the metadata at
// the start of the round if this node is the controller, and changed is Journal.Changed then.
func (w *Writer) prove(cut int64, chains []*chain, image *metadata.Image, changed uint64) {
	p, suspectUpTo := &w.proof, w.suspected
	if p.suspectUpTo != suspectUpTo {
		*p = prover{suspectUpTo: suspectUpTo, stale: true}
	}
	for _, c := range chains {
		lacks := w.LacksSegments(c.ID)
		p.stale, c.lacksSegments = p.stale || c.givenUp || lacks != c.lacksSegments, lacks
	}
	if image == nil {
		p.setTopics(nil, cut)
	} else if p.version != changed { // a topic may be deleted
		p.stale, p.version = p.stale || p.image != nil && len(metadata.ChangedTopics(p.image, image)) > 0, changed
	}
	if p.cut != 0 && w.ledger.isListed(p.at) {
		p.rounds = append(p.rounds[max(len(p.rounds)+1-reportRounds, 0):], p.cut)
		w.report.Store(w.makeReport(image))
	}
	w.ahead.Store(w.last - cut)
	if p.cut, p.at = cut, w.last; cut < p.at {
		p.cut = 0 // objects with a later time are no part of a restore to the cut
	}
	// An older snapshot may depend on objects that the audit does not check.
	reliable := max(suspectUpTo, w.auditFrom(time.Now())-1)
	for _, c := range chains {
		whole := c.isCurrent() && c.mark.Time <= p.at && c.mark.Next >= c.bornNext &&
			!c.isSuspect(reliable) && !c.lacksSegments
		since := extend(c.provenSince, whole, p.at)
		p.stale, c.provenSince = p.stale || since != c.provenSince, since
	}
	m := &w.metadata
	whole := image != nil && m.image != nil && m.image.Version >= changed && m.copyTime > reliable &&
		m.retentionTime != 0 && time.Since(w.Audit().at) < auditLife
	if p.metadataSince = extend(p.metadataSince, whole, p.at); whole {
		p.setTopics(m.image, cut) // a restore reads the stored version, which may be newer than image
	} else {
		p.setTopics(nil, cut)
	}
}

// extend returns the beginning of a series of whole rounds after one more round. The parameter at is the time
// of that round's objects. Its cut would not do: a clock that was set back repeats the cuts of earlier rounds.
func extend(since int64, whole bool, at int64) int64 {
	switch {
	case !whole:
		return 0
	case since == 0:
		return at
	}
	return since
}

// setTopics makes topics those of a stored image, which may be nil.
func (p *prover) setTopics(stored *metadata.Image, cut int64) {
	before := p.image
	if p.image = stored; stored == before {
		return
	}
	if stored == nil {
		p.topics, p.stale = nil, true
		return
	}
	if before == nil {
		before, p.topics = metadata.NewImage(), map[metadata.TopicID]TopicProof{}
	}
	for _, c := range metadata.ChangedTopics(before, stored) {
		if t := c.After; t == nil {
			delete(p.topics, c.Before.ID)
		} else if !IsExclusive(stored, t.ID) {
			p.topics[t.ID] = TopicProof{t.ID, int32(len(t.Partitions)), cmp.Or(p.topics[t.ID].Since, cut)}
		}
		p.stale = true
	}
}

// makeReport leaves out the groups that this node no longer leads, and deleted topics. It shares the
// lists of the last Report if they still hold.
func (w *Writer) makeReport(image *metadata.Image) *Report {
	p := &w.proof
	r := &Report{Archive: w.Archive, SuspectUpTo: p.suspectUpTo, Rounds: slices.Clone(p.rounds)}
	if image != nil {
		r.MetadataSince = p.metadataSince
	}
	if last := w.report.Load(); last != nil && !p.stale {
		r.ShareLists(last)
		return r
	}
	r.Lists, p.stale = rand.Uint64()|1, false
	r.Groups, r.Topics = make([]GroupProof, 0, len(w.chains)), make([]TopicProof, 0, len(p.topics))
	for _, c := range w.chains {
		if c.lacksSegments {
			r.LacksSegments = true
		} else if c.provenSince != 0 && !c.givenUp {
			r.Groups = append(r.Groups, GroupProof{c.ID, c.provenSince})
		}
	}
	for id, t := range p.topics {
		if image.TopicByID(id) != nil {
			r.Topics = append(r.Topics, t)
		}
	}
	return r
}
