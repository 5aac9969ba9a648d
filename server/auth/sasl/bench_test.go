package sasl

import "testing"

// BenchmarkPassword shows what a login with PLAIN costs, for a user and for an unknown name.
func BenchmarkPassword(b *testing.B) {
	s := newServer(b)
	for _, user := range []string{"ada", "nobody"} {
		b.Run(user, func(b *testing.B) {
			for b.Loop() {
				_, _, _ = s.Begin(Plain).Step(b.Context(), []byte("\x00"+user+"\x00wrong"))
			}
		})
	}
}
