package txn

// Status is the state of a transactional id. The numbers are Kafka's and are written to disk: never
// change one.
type Status uint8

// The states.
const (
	Empty          Status = 0 // has a producer id, but had no transaction with it yet
	Ongoing        Status = 1
	PrepareCommit  Status = 2 // decided; markers are being written
	PrepareAbort   Status = 3
	CompleteCommit Status = 4
	CompleteAbort  Status = 5
)

// statusNames ends with two that exist in Kafka's coordinator only between two records. No record
// here has them, but clients may filter by them.
var statusNames = [...]string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

// String returns the name that ListTransactions and DescribeTransactions show.
func (s Status) String() string {
	if int(s) < len(statusNames) {
		return statusNames[s]
	}
	return "Unknown"
}

// statusNamed is the inverse of String.
func statusNamed(name string) (s Status, ok bool) {
	for i, n := range statusNames {
		if n == name {
			return Status(i), true
		}
	}
	return 0, false
}

// prepared says whether the outcome is decided and markers are still being written.
func (s Status) prepared() bool { return s == PrepareCommit || s == PrepareAbort }

// open says whether a transaction is ongoing or not complete yet.
func (s Status) open() bool { return s == Ongoing || s.prepared() }

// complete says whether the last transaction has ended and all its markers are written.
func (s Status) complete() bool { return s == CompleteCommit || s == CompleteAbort }

// stored says whether records may have this status.
func (s Status) stored() bool { return s <= CompleteAbort }

// commits says whether the outcome is a commit.
func (s Status) commits() bool { return s == PrepareCommit || s == CompleteCommit }
