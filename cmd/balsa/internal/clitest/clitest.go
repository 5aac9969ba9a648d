// Package clitest runs command lines in the process of a test, against a fake Kafka or a node of balsa.
package clitest

import (
	"context"
	"os"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

// Runner executes one command line.
type Runner func(ctx context.Context, args []string, std *cli.Streams) cli.ExitCode

// run is set by Main. An import of package commands would be a cycle in the tests of that package.
var run Runner

// Main is the body of TestMain. It runs the tests without the profiles of the person who runs them. With
// TEST_BALSA_MAIN in the environment it calls main instead, so a test can start its own binary as balsa.
func Main(m *testing.M, runner Runner, main func()) {
	if run = runner; os.Getenv("TEST_BALSA_MAIN") != "" {
		main()
	}
	home, err := os.MkdirTemp("", "balsa-home")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(home) }()
	for _, variable := range []string{"BALSA_BROKERS", "BALSA_PROFILE", "BALSA_USER", "BALSA_PASSWORD"} {
		_ = os.Unsetenv(variable)
	}
	_ = os.Setenv("XDG_CONFIG_HOME", home)
	m.Run()
}
