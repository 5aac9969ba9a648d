//go:build !linux

package resources

import "os"

// isLastUse returns false, because this system does not tell who else has a file open.
func isLastUse(*os.File) bool { return false }
