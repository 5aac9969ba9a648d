package queueing

// State is the state of a message that is not done for a share group.
type State string

// The states. They are sent to clients, so they never change.
const (
	Waiting      State = "waiting"
	InFlight     State = "in-flight"
	Delayed      State = "delayed"
	UnknownState State = "unknown" // the message may also be done
)

// StateQuery asks the leader of a partition for the states of messages. See tagged.WantStates.
type StateQuery struct {
	Group string `json:"group"`
	From  int64  `json:"from"`           // the first offset
	Only  State  `json:"only,omitempty"` // empty: all states
}

// States answers a StateQuery for the offsets from StateQuery.From up to Next, which is exclusive.
// An offset that is in no run is done, or has another state than StateQuery.Only. Next is above
// StateQuery.From unless the log ends there.
type States struct {
	Runs []StateRun `json:"runs"` // ascending
	Next int64      `json:"next"`
}

// StateRun is a range of offsets whose messages have the same state. Some offsets may have no
// record.
type StateRun struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	State State `json:"state"`
	// Until is the end of the delay or of the visibility timeout, in ms since 1970.
	Until      int64  `json:"until,omitzero"`
	Deliveries int    `json:"deliveries,omitzero"`
	Holder     string `json:"holder,omitempty"` // the worker that has the messages in flight
	Error      string `json:"error,omitempty"`  // the last one that a worker has reported
}

// QueueMaxInFlight is the default of share.partition.max.record.locks in a queue, as in SQS. With
// Kafka's 2,000, a few slow workers would hold up all later messages.
const QueueMaxInFlight = 120_000
