// Command balsa is the broker and its tools in one binary: `balsa server` serves the Kafka
// protocol, and the other subcommands are clients that speak that protocol to any Kafka-compatible
// cluster.
//
// Exit codes are part of the interface, see cli.ExitCode.
package main

import "balsa/cmd/balsa/internal/commands"

func main() { commands.Main() }
