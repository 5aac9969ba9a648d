// Package cli has the input and output that all commands share:
//   - standard streams, tables, JSON and prompts (streams.go, show.go, confirm.go);
//   - errors with hints, and exit codes (exit.go, topics.go);
//   - flags with units (flags.go);
//   - text and YAML files as people save them, in UTF-8 or UTF-16 (textfile.go).
package cli
