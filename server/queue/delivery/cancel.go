package delivery

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/server/queue/share"
)

// changeRecord promotes a record, or makes a group skip it without a dead letter.
//
// Errors: INVALID_RECORD_STATE if the record is in flight or done, or if there is none at this offset;
// NOT_LEADER_OR_FOLLOWER, GROUP_ID_NOT_FOUND, KAFKA_STORAGE_ERROR.
func (e *Engine) changeRecord(a *AcknowledgeArgs, offset log.Offset) (*Decision, error) {
	group := a.Group
	freed := e.FreedBelow != nil && offset < e.FreedBelow() && e.Done(offset)
	// The window will grow over the earlier offsets. Only the index knows which of them are delayed,
	// unwanted or without a record.
	e.indexNow(group, indexScope{below: offset + 1}, newRequestBudget())
	_, found, unreadable := e.keyAt(offset)
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil {
		return nil, err
	}
	if unreadable != nil {
		return nil, unreadable
	}
	// A repeated message leaves an offset without a record. A deleted or freed message is done.
	if offset >= e.Log.HighWatermark() || !found && !freed && offset >= e.Log.LogStart() {
		return nil, refuseCancel(kafkaerr.NoMessage, "there is no message at offset %d", offset)
	}
	if offset >= e.Log.ReadableEnd(s.config.ReadCommitted) {
		return nil, fmt.Errorf("%w: offset %d is behind an open transaction", kerr.KafkaStorageError, offset)
	}
	if s.filter != nil && offset >= max(s.index.Fed(), s.leader.End()) {
		return nil, fmt.Errorf("%w: the group's filter has not reached offset %d yet", kerr.KafkaStorageError, offset)
	}
	e.proposePassed(s, s.index.Pass(min(offset+1, s.index.Fed())))
	switch s.leader.At(offset).State {
	case share.Available:
	case share.Acquired:
		if !a.Running {
			return nil, refuseCancel(kafkaerr.MessageInFlight, "the message at offset %d is in flight", offset)
		}
	default:
		return nil, refuseCancel(kafkaerr.MessageDone, "the message at offset %d is done or cancelled already", offset)
	}
	switch {
	case a.Promote:
		e.promote(s, offset)
	case e.IsQueue():
		e.propose(s, s.leader.Cancel(offset))
	default: // no mark, because the groups of a stream are independent
		e.propose(s, s.leader.Skip([]share.Range{{First: offset, Last: offset}}))
	}
	e.wakeNextFetch(s) // for this record, or for the next one of its key
	return s.decisionsInFlight(), nil
}

func refuseCancel(r kafkaerr.Reason, format string, args ...any) error {
	return r.Mark(fmt.Errorf("%w: %s", kerr.InvalidRecordState, fmt.Sprintf(format, args...)))
}

// promote ends the delay of a record, unless the index has it as due. The caller holds e.mu.
func (e *Engine) promote(s *sharePartition, offset log.Offset) {
	if s.leader.At(offset).Until != 0 || offset >= s.index.Fed() {
		e.propose(s, s.leader.Promote(offset))
	}
}

// Done says whether all share groups have acknowledged a record or given it up, by the replicated
// state. Dormant groups do not count. It is false without groups.
func (e *Engine) Done(offset log.Offset) bool {
	open, groups := e.undecidedGroups(offset)
	return groups > 0 && len(open) == 0
}

// AwaitDone waits for the commit of each decision that has finished a record, so that Done knows of it.
// Errors are those of Decision.Wait.
func (e *Engine) AwaitDone(ctx context.Context, offset log.Offset) error {
	var decisions []*Decision
	e.mu.Lock()
	for group, undecided := range e.replicated.undecided(offset) {
		if s := e.partitions[group]; undecided && s != nil && s.leader != nil {
			state := s.leader.At(offset).State
			if offset < s.leader.Start() || state != share.Available && state != share.Acquired {
				decisions = append(decisions, s.decisionsInFlight())
			}
		}
	}
	e.mu.Unlock()
	for _, d := range decisions {
		if err := d.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Needs says whether a record waits or is in flight for a group, by the replicated state.
func (e *Engine) Needs(group string, offset log.Offset) bool {
	return e.replicated.undecided(offset)[group]
}

// undecidedGroups returns the groups for which a record waits or is in flight, and the number of all
// groups. Both leave out dormant groups.
func (e *Engine) undecidedGroups(offset log.Offset) (open []string, all int) {
	for group, undecided := range e.replicated.undecided(offset) {
		if e.rightsOf(group).Dormant {
			continue
		}
		if all++; undecided {
			open = append(open, group)
		}
	}
	return open, all
}
