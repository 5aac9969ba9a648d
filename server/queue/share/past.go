package share

// maxGivenUp bounds past.givenUp.
const maxGivenUp = 1024

// past has facts about records that the window no longer shows. A Leader needs them only to refuse
// late acknowledgements. Every replica collects them from the Changes, but snapshots lack them. So a
// replica refuses less after it has restarted or applied a snapshot.
type past struct {
	// givenUp has the latest records that were given up after a delivery, the oldest first. Clones
	// share the elements, so they never change.
	givenUp []Range
	// repeatedBelow is the highest End before a reset. Records below it may have had deliveries that
	// their counts do not include.
	repeatedBelow Offset
}

func (p past) clone() past {
	p.givenUp = p.givenUp[:len(p.givenUp):len(p.givenUp)]
	return p
}

// placed notes that r replaces the state old where the two overlap.
func (p *past) placed(old, r Run) {
	both := Range{max(old.First, r.First), min(old.Last, r.Last)}
	if both.First > both.Last || !old.undecided() || old.DeliveryCount == 0 || r.State != Archiving && r.State != Archived {
		return
	}
	p.givenUp = append(p.givenUp[max(len(p.givenUp)+1-maxGivenUp, 0):], both)
}

// refuses returns an offset below start that ack accepts or releases, although its record was given
// up.
func (p *past) refuses(ack Ack, start Offset) (o Offset, found bool) {
	if ack.First >= start {
		return 0, false
	}
	for _, r := range p.givenUp {
		for o := max(r.First, ack.First); o <= min(r.Last, ack.Last, start-1); o++ {
			if t := ack.typeOf(o); t == Accept || t == Release {
				return o, true
			}
			if len(ack.Types) == 1 {
				break
			}
		}
	}
	return 0, false
}
