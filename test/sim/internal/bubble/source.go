package bubble

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"time"

	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/disk"
	"balsa/test/sim/internal/work"
)

func (w *World) newSourceDisk() *disk.Disk {
	return disk.New(disk.Config{Dir: filepath.Join(w.dir.Disks(), "source"), Size: 1 << 30, Fsync: time.Millisecond})
}

// startSource implements work.Env.StartSource. The source is a cluster of one node, which no step hits.
func (w *World) startSource() (stop func()) {
	mount, err := w.sourceDisk.Mount(func(vfs.Op) {})
	w.must(err)
	ip := netip.MustParseAddrPort(work.SourceAddress).Addr()
	host := w.network.Boot(ip)
	c := config.Default()
	c.DataDir, c.Listen, c.AdminListen = mount.Dir, work.SourceAddress, netip.AddrPortFrom(ip, adminPort).String()
	c.AutoCreate, c.CleanerBackoff, c.CleanerBuffer = false, w.plan.Settings.Housekeeping, 1<<20
	on := platform.Platform{FS: mount, DiskUsage: mount.Usage, Listen: host.Listen, Dial: host.DialContext}
	s, err := server.NewOn(on, c, slog.New(slog.NewTextHandler(sourceLog{w}, nil)))
	w.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := s.Run(ctx); err != nil {
			w.Violate(check.Crash, "the source has ended: %v", err)
		}
	}()
	select {
	case <-s.Ready():
	case <-ended:
	}
	return func() {
		cancel()
		<-ended
		host.Kill()
		mount.Unmount()
	}
}

// sourceLog adds the source's lines to the log of the run.
type sourceLog struct{ world *World }

func (l sourceLog) Write(line []byte) (int, error) {
	l.world.writeLine("source", string(line))
	return len(line), nil
}
