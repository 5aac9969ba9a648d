package timers

import "time"

// The system clock can be set while the process runs, but Go's timers count elapsed time. So no
// code sleeps until a wall time (a stored or received timestamp) in one piece. The end of a period
// goes through Deadline, and a date goes through Toward.

// lookAgain is the longest time for which a sleeper misses that the system clock was set.
const lookAgain = 10 * time.Second

// Deadline converts the stored end of a period, such as a timeout or a lock, into a time that
// ignores later changes of the system clock. now comes from time.Now. The result is at most one
// period after now, because the clock may have been set back since the period began.
func Deadline(now, end time.Time, period time.Duration) time.Time {
	return now.Add(min(end.Round(0).Sub(now), period))
}

// Toward returns how long to sleep on the way to a date, such as the expiry of a token. After the
// sleep the caller reads the clock again, and goes on sleeping if the date has not come.
func Toward(now, date time.Time) time.Duration {
	return min(max(date.Round(0).Sub(now), 0), lookAgain)
}
