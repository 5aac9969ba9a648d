// Command lossyfs mounts a directory as a file system (FUSE) that can simulate a power cut: on
// command it loses all changes that were not fsynced. The processes that use it need not know.
//
//	lossyfs -root DIR -mount MNT
//
// It prints "mounted" and reads commands from its standard input:
//
//   - "crash KEEP SEED" changes DIR to the state of the disk after a power cut. KEEP is the
//     percentage of unsynced pages and names that survive. lossyfs prints the losses as JSON,
//     unmounts and ends.
//   - "stall" blocks every operation that changes something.
//   - "fail" makes every fsync fail. As on Linux, the pages that it did not write count as clean
//     from then on.
//   - "heal" ends both troubles.
//
// lossyfs answers the last three with "ok". When its input is closed, it unmounts and ends.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

func main() {
	root := flag.String("root", "", "backing directory")
	mount := flag.String("mount", "", "where to mount it")
	flag.Parse()
	if err := run(*root, *mount); err != nil {
		fmt.Fprintln(os.Stderr, "lossyfs:", err)
		os.Exit(1)
	}
}

func run(root, mount string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	j, err := newJournal(root)
	if err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(root, &st); err != nil {
		return fmt.Errorf("look at %s: %w", root, err)
	}
	loop := &fs.LoopbackRoot{Path: root, Dev: uint64(st.Dev)}
	loop.NewNode = func(data *fs.LoopbackRoot, _ *fs.Inode, _ string, _ *syscall.Stat_t) fs.InodeEmbedder {
		return &node{fs.LoopbackNode{RootData: data}, j}
	}
	top := loop.NewNode(loop, nil, "", nil)
	loop.RootNode = top
	if _, err := fs.Mount(mount, top, &fs.Options{
		MountOptions: fuse.MountOptions{
			FsName: "lossyfs", Name: "lossyfs", MaxWrite: 1 << 20, DirectMountStrict: true,
			DisableSplice: true, // a read of that size does not fit into a pipe
			// All changes go through this mount, so the page cache is always right. Without this
			// flag the kernel could drop pages while a write is stalled. A read would then bring
			// back and keep their old content.
			ExplicitDataCacheControl: true,
		},
	}); err != nil {
		return fmt.Errorf("mount %s: %w", mount, err)
	}
	// Lazy, because processes may still have files open.
	defer syscall.Unmount(mount, syscall.MNT_DETACH)
	fmt.Println("mounted")
	return serve(j)
}

var troubles = map[string]trouble{"stall": stalled, "fail": failing, "heal": healthy}

func serve(j *journal) error {
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		if t, ok := troubles[in.Text()]; ok {
			j.ail(t)
			fmt.Println("ok")
			continue
		}
		var keep int
		var seed uint64
		if _, err := fmt.Sscanf(in.Text(), "crash %d %d", &keep, &seed); err != nil {
			return fmt.Errorf("command %q: %w", in.Text(), err)
		}
		j.mu.Lock()
		lost, err := j.crash(keep, rand.New(rand.NewPCG(seed, 0)))
		j.mu.Unlock()
		if err != nil {
			return fmt.Errorf("crash: %w", err)
		}
		return json.NewEncoder(os.Stdout).Encode(lost)
	}
	return in.Err()
}
