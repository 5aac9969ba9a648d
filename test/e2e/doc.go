// Package e2e tests balsa's binary from outside, with franz-go and with invalid bytes.
// `make e2e` runs it. The tests need the build tag e2e.
package e2e
