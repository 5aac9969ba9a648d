package backup

import (
	"cmp"
	"slices"
	"time"

	"balsa/server/cluster"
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
	topics        map[cluster.TopicID]TopicProof
}

// Report returns the node's latest proof.
func (w *Writer) Report() *Report {
	if r := w.report.Load(); r != nil && r.SuspectUpTo == w.suspectUpTo.Load() {
		return r
	}
	return &Report{Archive: w.Archive, SuspectUpTo: w.suspectUpTo.Load()}
}

// prove reports the previous round, and notes which groups are whole now. image is the metadata at
// the start of the round if this node is the controller.
func (w *Writer) prove(cut int64, chains []*chain, image *cluster.Image) {
	p, suspectUpTo := &w.proof, w.suspectUpTo.Load()
	if p.suspectUpTo != suspectUpTo {
		*p = prover{suspectUpTo: suspectUpTo}
	}
	if p.cut != 0 && w.ledger.isListed(p.at) {
		p.rounds = append(p.rounds[max(len(p.rounds)+1-reportRounds, 0):], p.cut)
		w.report.Store(w.makeReport(chains, image))
	}
	w.ahead.Store(w.last - cut)
	if p.cut, p.at = cut, w.last; cut < p.at {
		p.cut = 0 // objects with a later time are no part of a restore to the cut
	}
	// An older snapshot may depend on objects that the audit does not check.
	reliable := max(suspectUpTo, w.auditFrom(time.Now())-1)
	for _, c := range chains {
		whole := c.isCurrent() && c.mark.Time <= p.at && c.mark.Next >= c.bornNext &&
			!c.isSuspect(reliable) && !w.LacksSegments(c.ID)
		c.provenSince = extend(c.provenSince, whole, cut)
	}
	whole := image != nil && w.metadata.version >= image.Version && w.metadata.time > reliable &&
		time.Since(w.Audit().at) < auditLife
	if p.metadataSince = extend(p.metadataSince, whole, cut); whole {
		p.noteTopics(w.metadata.topics, cut) // a restore reads the stored version, which may be newer than image
	} else {
		p.topics = nil
	}
}

// extend returns the beginning of a series of whole rounds after one more round.
func extend(since int64, whole bool, cut int64) int64 {
	switch {
	case !whole:
		return 0
	case since == 0:
		return cut
	}
	return since
}

func (p *prover) noteTopics(stored map[cluster.TopicID]*cluster.Topic, cut int64) {
	topics := make(map[cluster.TopicID]TopicProof, len(stored))
	for id, t := range stored {
		topics[id] = TopicProof{ID: id, Partitions: int32(len(t.Partitions)), Since: cmp.Or(p.topics[id].Since, cut)}
	}
	p.topics = topics
}

// makeReport leaves out the groups that this node no longer leads, and deleted topics.
func (w *Writer) makeReport(chains []*chain, image *cluster.Image) *Report {
	p := &w.proof
	r := &Report{Archive: w.Archive, SuspectUpTo: p.suspectUpTo, Rounds: slices.Clone(p.rounds)}
	for _, c := range chains {
		if w.LacksSegments(c.ID) {
			r.LacksSegments = true
		} else if c.provenSince != 0 && !c.givenUp {
			r.Groups = append(r.Groups, GroupProof{c.ID, c.provenSince})
		}
	}
	if image != nil {
		r.MetadataSince = p.metadataSince
		for id, t := range p.topics {
			if image.Topics[id] != nil {
				r.Topics = append(r.Topics, t)
			}
		}
	}
	return r
}
