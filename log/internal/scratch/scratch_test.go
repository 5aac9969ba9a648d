package scratch

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"balsa/log/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A file behaves as a slice of bytes does, also if the disk refuses some writes.
func TestFileAgainstModel(t *testing.T) {
	for seed := range uint64(20) {
		random, disk := rand.New(rand.NewPCG(seed, 0)), vfs.Injected(vfs.NewMem())
		s := New(disk, "spill/a")
		f, err := s.OpenFile("dir/x", true)
		must(t, err)
		var model []byte
		resize := func(n int) { model = append(model[:min(n, len(model))], make([]byte, max(n-len(model), 0))...) }
		for step := range 200 {
			b := bytes.Repeat([]byte{byte(step + 1)}, 1+random.IntN([]int{100, maxTail, 2 * maxTail}[random.IntN(3)]))
			at := len(model)
			switch random.IntN(8) {
			case 0:
				at = random.IntN(len(model) + 2*maxTail)
				must(t, f.Truncate(int64(at)))
				resize(at)
			case 1:
				at = random.IntN(len(model) + 100)
			case 2:
				disk.Inject(vfs.Fail(vfs.OpWrite).Half())
				if _, err := f.WriteAt(make([]byte, maxTail+1), int64(at)); err == nil {
					t.Fatal("the write has not failed")
				}
				disk.SetRule(nil)
			}
			_, err := f.WritevAt([][]byte{b[:len(b)/2], b[len(b)/2:]}, int64(at))
			must(t, err)
			resize(max(len(model), at+len(b)))
			copy(model[at:], b)

			from := random.IntN(len(model))
			got := make([]byte, 1+random.IntN(3*maxTail))
			n, err := f.ReadAt(got, int64(from))
			want := model[from:min(from+len(got), len(model))]
			if !bytes.Equal(got[:n], want) || errors.Is(err, io.EOF) != (len(want) < len(got)) {
				t.Fatalf("seed %d, step %d: %d bytes at %d differ from the model: %v", seed, step, n, from, err)
			}
			if inMemory := len(f.(*file).tail); inMemory > maxTail {
				t.Fatalf("seed %d, step %d: %d bytes are in memory", seed, step, inMemory)
			}
		}
		if all, err := s.ReadFile("dir/x"); err != nil || !bytes.Equal(all, model) {
			t.Fatalf("seed %d: the whole file differs: %v", seed, err)
		}
	}
}

func TestSpillFileLastsWhileItIsUsed(t *testing.T) {
	disk := vfs.NewMem()
	s := New(disk, "spill/a")
	wantSpilled := func(want int) {
		t.Helper()
		if names, _ := disk.ReadDir("spill"); len(names) != want {
			t.Fatalf("the disk has %q, want %d files", names, want)
		}
	}
	write := func(name string, size int) vfs.File {
		f, err := s.OpenFile(name, true)
		must(t, err)
		_, err = f.WriteAt(bytes.Repeat([]byte(name), size), 0)
		must(t, err)
		return f
	}
	must(t, write("s", maxTail).Close())
	wantSpilled(0)
	replaced := write("x", maxTail+1)
	must(t, write("y", maxTail+1).Close())
	must(t, s.Rename("y", "x"))
	wantSpilled(2)
	got := []byte{0}
	if _, err := replaced.ReadAt(got, 0); err != nil || got[0] != 'x' {
		t.Fatalf("the replaced file has %q: %v", got, err)
	}
	must(t, replaced.Close())
	wantSpilled(1)
	must(t, s.RemoveAll(""))
	wantSpilled(0)
}
