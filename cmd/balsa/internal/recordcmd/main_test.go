package recordcmd_test

import (
	"testing"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/commands"
)

func TestMain(m *testing.M) { clitest.Main(m, commands.Run, commands.Main) }
