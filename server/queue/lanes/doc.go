// Package lanes is the index of the records that wait for one share group in one partition. The
// partition's leader asks it which record to deliver next. Order by key, fairness, per-key limits
// and priorities are rules over this one index. docs/internals/adr/0024-index.md has the reasons.
//
// # Words
//
// A lane has the offsets of the waiting records with one priority and one key, a few bytes for each.
// If no rule looks at keys, there is one lane for each priority. A lane is open if its first record
// may be delivered, and held if a limit or the order of its key forbids that. A level has the lanes
// of one priority. Its open lanes are in a heap. In a fair group the key with the fewest records in
// flight is first, and of equal ones that whose last turn is oldest. Otherwise the first offset decides.
//
// # Use
//
// The index is derived from the log and the group's window (share.Leader), and is not replicated.
// The window is the truth: a lane may still list a record that was cancelled or has expired, and
// drops it when it comes first. A delayed record waits in the window, and is read again when it is due.
// So is a released record. Only the lane of an ordered key has them meanwhile.
//
//   - Need says which records the index needs, and Feed gives them to it.
//   - Select selects the records of a fetch, which the Leader acquires.
//   - Follow tells the index of each decision that was made without it.
//   - Refund takes back a delivery that no worker has seen.
//
// The package reads no clock, starts no goroutine and does no I/O. Nothing in it is safe for
// concurrent use. Times are in ms since 1970.
package lanes
