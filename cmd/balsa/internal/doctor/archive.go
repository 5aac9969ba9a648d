package doctor

import (
	"balsa/protocol"
	"balsa/protocol/client/operator"
)

// archive returns the state of the cluster's archive, or nil if no node tells of one.
func (e *examination) archive() *operator.Archive {
	var reports []*protocol.Health
	for _, c := range e.checkups() {
		reports = append(reports, c.health)
	}
	return operator.JudgeArchive(reports)
}

// judgeArchive finds nothing in a cluster without an archive.
func (e *examination) judgeArchive() []finding {
	archive := e.archive()
	if archive == nil {
		return nil
	}
	return conclude("archive", archive.Summary(), adopt(archive.Problems))
}
