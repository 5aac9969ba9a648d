package diskerr

import "syscall"

var corrupt = []syscall.Errno{
	syscall.EUCLEAN, // ext4, XFS, Btrfs and F2FS: a damaged structure
	syscall.EBADMSG, // ext4 and XFS: a wrong checksum
	syscall.EBADE,   // ZFS: a wrong checksum
	syscall.EILSEQ,  // the block layer: a failed integrity check
	syscall.ENODATA, // the block layer: a medium error
}
