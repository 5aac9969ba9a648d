package group

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refusal is an error with a message for the client's user.
type refusal struct {
	err     *kerr.Error
	message string
}

func refuse(err *kerr.Error, format string, args ...any) *refusal {
	return &refusal{err, fmt.Sprintf(format, args...)}
}

// exists reports whether there is a group of any type.
func (l *Leader) exists(id string) bool {
	return l.shares[id] != nil || l.consumers[id] != nil || l.streams[id] != nil || l.findClassic(id) != nil
}

// notFound returns the error for a group that does not exist or is not of the wanted type.
func (l *Leader) notFound(id, wanted string) *refusal {
	if l.exists(id) {
		return refuse(kerr.GroupIDNotFound, "Group %s is not a %s group.", id, wanted)
	}
	return refuse(kerr.GroupIDNotFound, "Group %s not found.", id)
}

// checkMemberEpoch fences a heartbeat with a wrong member epoch. With epoch 0 a member joins again.
// previous is set if the heartbeat has the member's previous epoch and may have it, because the
// response with the current one may have been lost.
func checkMemberEpoch(groupType string, sent, current int32, previous bool) *refusal {
	comparison := "smaller"
	switch {
	case sent == 0 || sent == current:
		return nil
	case sent > current:
		comparison = "greater"
	case previous:
		return nil
	}
	return refuse(kerr.FencedMemberEpoch, "The %s group member has a %s member epoch (%d) than the one known by the group "+
		"coordinator (%d). The member must abandon all its partitions and rejoin.", groupType, comparison, sent, current)
}
