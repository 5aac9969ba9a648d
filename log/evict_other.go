//go:build !linux

package log

import "os"

func evictPages(*os.File, int64, int64) {}
