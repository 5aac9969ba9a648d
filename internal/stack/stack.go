// Package stack saves short-lived goroutines the repeated growth of their stacks.
package stack

// frameBytes leads to a stack of 16 KiB, which is enough to send or answer a request.
const frameBytes = 12 << 10

// Grow enlarges the stack of a new goroutine in one step, while it is shallow. Go would double it
// several times, and adjust all frames each time. That is a twentieth of a queue's latency.
//
//go:noinline
func Grow() {
	var frame [frameBytes]byte
	keep(&frame)
}

//go:noinline
func keep(*[frameBytes]byte) {}
