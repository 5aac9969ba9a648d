package routing

import "balsa/protocol/amqp"

// AsDeclared returns a queue or an exchange without the arguments that stored policies have given it.
func AsDeclared(entry Entry) Entry { return withSettings(entry, fixedSettings(entry), Applied{}) }

// restoreQueue decides the verb Restore. A program may have declared the queue meanwhile.
func (p *planner) restoreQueue(q, current *Queue) *amqp.Error {
	topic := q.Name.Topic()
	switch kind := p.Kind(topic); {
	case kind == NoTopic:
		return NoQueue(q.Name)
	case current != nil:
		return q.differsFrom(current)
	case p.Restored == nil || !p.Restored(topic):
		return failed("%s was not restored from a backup", q.Name.AsQueue())
	case q.IsStream() != (kind == StreamTopic):
		return failed("the cleanup.policy of %s does not fit its declaration", q.Name.AsQueue())
	}
	declared := edited(AsDeclared(q).(*Queue), func(q *Queue) { q.Used, q.Altered, q.Spared = 0, nil, false })
	if err := declared.check(); err != nil {
		return err
	}
	return p.putNew(declared)
}
