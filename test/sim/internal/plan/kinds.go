package plan

import "slices"

// WorkKind is what the clients of a topic do.
type WorkKind string

// The kinds of work.
const (
	Stream       WorkKind = "stream"       // idempotent producers, readers and a consumer group
	Transactions WorkKind = "transactions" // producers that commit and abort, and a reader
	Pipeline     WorkKind = "pipeline"     // a group that copies a topic exactly once
	Queue        WorkKind = "queue"        // senders, and workers of every kind of client
	FIFO         WorkKind = "fifo"         // a FIFO queue, through SQS
	Replay       WorkKind = "replay"       // a queue whose group is reset again and again
	Registers    WorkKind = "registers"    // offsets and configs that several clients set and get
	Compared     WorkKind = "compared"     // fixed tasks for queues, which run again on one partition of one node
)

// Option varies a work.
type Option string

// The options.
const (
	Compaction Option = "compaction"
	Retention  Option = "retention"
	Compressed Option = "compressed"
	Large      Option = "large"     // some records exceed the limits of the journal and of one packet
	Inherited  Option = "inherited" // the cluster begins with data of a release, which has this topic
	Bursts     Option = "bursts"    // the clients rest for seconds

	Eager       Option = "eager" // the protocols of groups
	Cooperative Option = "cooperative"
	KIP848      Option = "kip-848"
	Static      Option = "static"       // members have instance ids
	CommandLine Option = "command-line" // `balsa consume` reads

	Ordered       Option = "ordered"
	Delayed       Option = "delayed"
	Filtered      Option = "filtered"
	Deduplicated  Option = "deduplicated"
	Poisoned      Option = "poisoned" // workers reject and give back many messages
	Rushes        Option = "rushes"   // many messages come at once, and several workers compete for them
	Expiring      Option = "expiring"
	ShareConsumer Option = "share-consumer" // franz-go's is among the workers
	SQS           Option = "sqs"            // clients of SQS are among the senders and workers
)

// The options that only scenarios have.
const (
	// Strict adds the checks that hold only without retention, expiry and the operations that remove records.
	Strict     Option = "strict"
	HalfStatic Option = "half-static" // every second member is Static
	Twins      Option = "twins"       // a sender sends each message over two connections at once
)

// StepKind is a fault, or an operation by a person.
type StepKind string

// The faults. A comment names the meaning of Step.Value.
const (
	Kill           StepKind = "kill"
	PowerCut       StepKind = "power cut"
	Restart        StepKind = "restart" // by SIGTERM
	Pause          StepKind = "pause"
	Busy           StepKind = "busy machine"      // the longest wait for a processor
	Stall          StepKind = "stalled functions" // the longest wait in some functions
	StallRequests  StepKind = "stalled requests"  // the same, in functions that serve requests
	StallProposals StepKind = "stalled proposals" // the same, between a leader's decision and its proposal
	StallFetches   StepKind = "stalled fetches"   // the same, between the pieces that a share fetch reads
	SlowDisk       StepKind = "slow disk"         // the time for each write
	FailDisk       StepKind = "failing disk"      // the percentage of writes that fail
	FullDisk       StepKind = "full disk"         // the percentage of the reserve that is left
	LoseDisk       StepKind = "lost disk"         // how the node comes back, see WithJoin
	Damage         StepKind = "damaged replica"
	Isolate        StepKind = "isolation" // from all nodes; clients still reach a node
	CutIn          StepKind = "cut of incoming packets"
	CutOut         StepKind = "cut of outgoing packets"
	CutLink        StepKind = "cut of one link"
	Delay          StepKind = "delay"                 // that of each packet
	Reset          StepKind = "reset connections"     // their percentage
	DropAnswers    StepKind = "lost answers"          // their percentage, among those to clients
	Silence        StepKind = "half-open connections" // their percentage
	ClockJump      StepKind = "clock jump"            // the distance
	ClockDrift     StepKind = "clock drift"           // the distance in the end
)

// StallAppends holds up a leader's goroutines between their look at the log and their append
// request. Step.Value is the longest wait. Only a story has it, so it is not among the Faults.
const StallAppends StepKind = "stalled appends"

// OldMachine runs a node's disk from before LoseDisk in place of the new one. Only a story has it.
const OldMachine StepKind = "replaced machine in place"

// Only stories have these. TakeImage saves the disks for a later LoseDisk, and harms nothing.
const (
	TakeImage StepKind = "disk image"
	HangDisk  StepKind = "hung disk"
)

// The mistakes of an operator, which are undone after Step.For. They destroy no data. Only stories have them.
const (
	WrongDirectory StepKind = "wrong data directory" // an empty one
	OlderDirectory StepKind = "older data directory" // that of the last TakeImage
	EmptyMetadata  StepKind = "emptied metadata file"
)

// StoryFaults lists the faults that only stories have.
func StoryFaults() []StepKind {
	return []StepKind{
		StallAppends, OldMachine, TakeImage, HangDisk, WrongDirectory, OlderDirectory, EmptyMetadata,
		ForgottenSettings, MistypedSettings, InvalidSettings,
	}
}

// The faults of the archive's store, as some nodes see it. A comment names the meaning of
// Step.Value.
const (
	StoreOutage      StepKind = "store outage"
	FailStore        StepKind = "failing store" // the percentage of requests that fail
	SlowStore        StepKind = "slow store"    // the longest time for a request
	HangStore        StepKind = "hanging store"
	LoseStoreAnswers StepKind = "lost answers of the store" // the percentage that fails after its effect
	LatePuts         StepKind = "late uploads"              // the longest time from a failure to the effect
	DropPuts         StepKind = "dropped uploads"           // their percentage; the store confirms them
	ChangePuts       StepKind = "changed uploads"           // likewise
)

// The faults in which the store loses objects that it had.
const (
	ForgetPuts  StepKind = "segments lost after their check" // their percentage
	LoseObjects StepKind = "lost objects"                    // Step.Lost
)

// The operations.
const (
	HandOver     StepKind = "hand-over"
	Flap         StepKind = "hand-overs to and fro" // the longest pause between two
	Reassign     StepKind = "reassignment"
	Drain        StepKind = "drain"
	AddNode      StepKind = "new node"
	RemoveNode   StepKind = "removed node"
	CreateTopic  StepKind = "new topic" // deleted after Step.For
	AlterTopic   StepKind = "changed config"
	LimitSize    StepKind = "limit for messages"
	Truncate     StepKind = "deleted records"
	ResetGroup   StepKind = "reset group"
	ChangeFilter StepKind = "changed filter"
	Purge        StepKind = "purge"
	Redrive      StepKind = "redrive"
)

// StoreFaults lists the faults of the store.
func StoreFaults() []StepKind {
	return []StepKind{StoreOutage, FailStore, SlowStore, HangStore, LoseStoreAnswers, LatePuts, DropPuts, ChangePuts}
}

// StoreLosses lists the faults in which the store loses objects.
func StoreLosses() []StepKind { return []StepKind{ForgetPuts, LoseObjects} }

// Faults lists the faults of machines and of the network.
func Faults() []StepKind {
	return []StepKind{
		Kill, PowerCut, Restart, Pause, Busy, Stall, StallRequests, StallProposals, StallFetches,
		SlowDisk, FailDisk, FullDisk, LoseDisk, Damage,
		Isolate, CutIn, CutOut, CutLink, Delay, Reset, DropAnswers, Silence, ClockJump, ClockDrift,
	}
}

// Operations lists all operations.
func Operations() []StepKind {
	return []StepKind{
		HandOver, Flap, Reassign, Drain, AddNode, RemoveNode,
		CreateTopic, AlterTopic, LimitSize, Truncate, ResetGroup, ChangeFilter, Purge, Redrive,
	}
}

// IsFault reports whether k is a fault.
func (k StepKind) IsFault() bool {
	return slices.Contains(Faults(), k) || slices.Contains(StoryFaults(), k) || k.IsStoreFault()
}

// IsStoreFault reports whether k is a fault of the store.
func (k StepKind) IsStoreFault() bool {
	return slices.Contains(StoreFaults(), k) || slices.Contains(StoreLosses(), k)
}

// IsStall reports whether k makes some functions stall.
func (k StepKind) IsStall() bool {
	return k == Stall || k == StallRequests || k == StallProposals || k == StallFetches || k == StallAppends
}

// Target says which machines a fault hits.
type Target string

// The targets. Leader and Follower are those of a partition of Step.Topic.
const (
	Leader      Target = "the leader"
	Follower    Target = "a follower"
	LastReplica Target = "the last replica" // the one with the highest id
	AnyNode     Target = "a node"
	AllNodes    Target = "all nodes"
	Actor       Target = "that node" // the node that reaches Step.When
	Client      Target = "a client"

	FirstReplica  Target = "the first replica" // the one with the lowest id
	SecondReplica Target = "the second replica"
	Numbered      Target = "node" // the one whose id is Step.Value

	Controller             Target = "the controller"
	GroupCoordinator       Target = "the group's coordinator"
	TransactionCoordinator Target = "a transaction coordinator" // of a client with Step.Role
)

// Moment is a state of a node in which a fault does the most harm.
type Moment string

// The moments.
const (
	Candidacy  Moment = "candidacy"
	Election   Moment = "won election"
	Transfer   Moment = "transfer of a leadership"
	Membership Moment = "change of members"
	Conflict   Moment = "removal of uncommitted entries"
	Recovery   Moment = "write of a recovery"
	Opening    Moment = "opening of a replica"
	Compacting Moment = "write of a compaction"
	Rewrite    Moment = "rewrite of a queue"
	Checkpoint Moment = "checkpoint"
	Deletion   Moment = "deletion of a file"
	Fsync      Moment = "fsync"
	Upload     Moment = "upload of a segment"
	Sweep      Moment = "sweep of the archive"
)

// Moments lists all moments.
func Moments() []Moment {
	return []Moment{
		Candidacy, Election, Transfer, Membership, Conflict, Recovery, Opening,
		Compacting, Rewrite, Checkpoint, Deletion, Fsync, Upload, Sweep,
	}
}
