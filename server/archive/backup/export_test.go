package backup

var ErrCopyTarget = errCopyTarget
