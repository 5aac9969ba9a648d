package main

import "testing"

func TestAliveRequest(t *testing.T) {
	const want = "\x00\x0f" + "x" + "\x61\xa8" + "M\x00" + "\x00\x06\x00\x06" + "\x00\x02r1" + "\x00\x00"
	if got := string(aliveRequest("r1", 25000)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
