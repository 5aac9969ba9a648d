package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"balsa/test/bench/measure"
)

// diskBlock is the size of a write while the disk's limit is measured.
const diskBlock = 4 << 20

// diskLimit returns the MB/s that each of several writers reaches in dir, as `dd oflag=dsync`
// would: each appends to a new file, and every write is durable. A writer ends after d or after
// most bytes.
func diskLimit(ctx context.Context, dir string, writers int, d time.Duration, most int64) (_ float64, err error) {
	if dir, err = os.MkdirTemp(dir, "disk-"); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir), syncDisk(filepath.Dir(dir))) }()
	block := measure.Payload()[:diskBlock]
	written, errs := make([]int64, writers), make([]error, writers)
	begun := time.Now()
	var writing sync.WaitGroup
	for i := range writers {
		writing.Go(func() {
			f, err := os.OpenFile(filepath.Join(dir, fmt.Sprint(i)), os.O_CREATE|os.O_WRONLY|os.O_APPEND|unix.O_DSYNC, 0o600)
			if err != nil {
				errs[i] = err
				return
			}
			for err == nil && ctx.Err() == nil && time.Since(begun) < d && written[i] < most {
				_, err = f.Write(block)
				written[i] += diskBlock
			}
			errs[i] = errors.Join(err, f.Close(), ctx.Err())
		})
	}
	writing.Wait()
	if err := errors.Join(errs...); err != nil {
		return 0, fmt.Errorf("measure the disk: %w", err)
	}
	var sum int64
	for _, n := range written {
		sum += n
	}
	return float64(sum) / float64(writers) / 1e6 / time.Since(begun).Seconds(), nil
}

// syncDisk writes the dirty pages of the file system that has dir.
func syncDisk(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return fmt.Errorf("sync the file system of %s: %w", dir, err)
	}
	return nil
}

// freeBytes returns the free space of the file system that has dir.
func freeBytes(dir string) (int64, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err != nil {
		return 0, fmt.Errorf("free space of %s: %w", dir, err)
	}
	return int64(stat.Bavail) * stat.Bsize, nil
}

// usedBytes returns the space of the files below dir. It skips files that are deleted meanwhile.
func usedBytes(dir string) (sum int64) {
	// The function never fails.
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return sum
}
