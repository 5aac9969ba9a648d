package diskerr

import (
	"io/fs"
	"syscall"
	"testing"
)

func TestMeanings(t *testing.T) {
	type meaning struct{ corrupt, unreadable, harmlessInParent bool }
	for errno, want := range map[syscall.Errno]meaning{
		syscall.EUCLEAN: {corrupt: true, unreadable: true},
		syscall.EBADMSG: {corrupt: true, unreadable: true},
		syscall.EIO:     {unreadable: true},
		syscall.EACCES:  {harmlessInParent: true},
		syscall.EINVAL:  {harmlessInParent: true},
		syscall.EMFILE:  {},
	} {
		err := &fs.PathError{Op: "open", Err: errno}
		if got := (meaning{IsCorrupt(err), IsUnreadable(err), OfParent(err) == nil}); got != want {
			t.Errorf("%v: %+v", errno, got)
		}
	}
}
