package commands

import (
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, Run, Main) }
