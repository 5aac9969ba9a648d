//go:build !linux

package diskerr

import "syscall"

var corrupt = []syscall.Errno{syscall.EBADMSG, syscall.EILSEQ}
