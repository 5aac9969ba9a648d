package log

import (
	"strings"
	"testing"

	"balsa/log/vfs"
)

// appendAndCrash opens the log on mem, and cuts the power during an append. The log must open after
// that, with its first entry.
func appendAndCrash(t *testing.T, mem *vfs.Mem) {
	t.Helper()
	r := &faultRun{t: t, mem: mem, fs: vfs.NewFault(mem, nil), m: newModel()}
	r.l, _ = open(t, r.fs, Config{})
	r.mustAppend(strings.Repeat("next", 1000))
	const crashes = 300
	var damaged []error
	for seed := range uint64(crashes) {
		l, _, err := Open(testDir, Options{FS: mem.Crash(seed)})
		if err != nil {
			damaged = append(damaged, err)
		} else if l.LastIndex() < 1 {
			t.Fatalf("seed %d: the first entry is lost", seed)
		}
	}
	if len(damaged) > 0 {
		t.Errorf("%d of %d power cuts look like damage, such as: %v", len(damaged), crashes, damaged[0])
	}
}

// interrupt runs f, and returns the disk after the first fsync of data failed, or after the process
// was killed just before it.
func (r *faultRun) interrupt(kill bool, f func(sync vfs.Injection)) (after *vfs.Mem) {
	if kill {
		f(vfs.Call(func() { after = r.mem.Kill() }, vfs.OpSync).On("*" + dataSuffix).Nth(1))
		return after
	}
	f(failData(vfs.OpSync))
	return r.mem
}

// writeBack makes the active segment durable, as the kernel may at any time.
func (r *faultRun) writeBack() {
	f, err := r.mem.OpenFile(r.l.active().data.path, false)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		r.t.Error(err)
	}
}

// A truncation without an fsync leaves old bytes on the disk. The next Open must remove them, or a
// power cut could mix them with the next append.
func TestInterruptedTruncationIsCompleted(t *testing.T) {
	lost := strings.Repeat("lost", 3000)
	torn := func(r *faultRun) vfs.Injection { return failData(vfs.OpWrite).Torn(8192 - int(r.l.Size())) }
	cases := map[string]func(*faultRun, vfs.Injection){
		"undo": func(r *faultRun, sync vfs.Injection) {
			r.fs.Inject(torn(r), vfs.Call(r.writeBack, vfs.OpTruncate).On("*"+dataSuffix), sync)
			_ = r.append(lost)
		},
		"recovery": func(r *faultRun, sync vfs.Injection) {
			r.fs.Inject(torn(r), failData(vfs.OpTruncate))
			_ = r.append(lost)
			r.writeBack()
			r.fs.Inject(sync)
			_, _, _ = Open(testDir, Options{FS: r.fs})
		},
		"suffix": func(r *faultRun, sync vfs.Injection) {
			r.mustAppend(lost)
			r.fs.Inject(sync)
			_ = r.l.TruncateSuffix(2)
		},
	}
	for name, truncate := range cases {
		for how, kill := range map[string]bool{"failed fsync": false, "kill": true} {
			t.Run(name+"/"+how, func(t *testing.T) {
				r := newFaultRun(t, Config{FlushEveryAppend: true})
				r.mustAppend("first")
				appendAndCrash(t, r.interrupt(kill, func(sync vfs.Injection) { truncate(r, sync) }))
			})
		}
	}
}
