package resources

import "testing"

func TestMaxReplicas(t *testing.T) {
	for memory, want := range map[int64]int{0: 0, 64 << 20: 1000, 4 << 30: 34952} {
		if got := MaxReplicas(memory); got != want {
			t.Errorf("%d bytes: %d, want %d", memory, got, want)
		}
	}
}

func TestRequestMemory(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct{ memory, want int64 }{
		{0, 512 * mib}, {64 << 30, 512 * mib}, {1600 * mib, 200 * mib}, {400 * mib, 100 * mib},
	} {
		if got := RequestMemory(512*mib, 100*mib, test.memory); got != test.want {
			t.Errorf("%d MiB of memory: %d MiB, want %d", test.memory/mib, got/mib, test.want/mib)
		}
	}
}
