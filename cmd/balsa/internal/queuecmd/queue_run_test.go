package queuecmd_test

import (
	"strings"
)

// receipts returns the first word of each line but the header's.
func receipts(table string) []string {
	var words []string
	for line := range strings.Lines(table) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] != "RECEIPT" {
			words = append(words, fields[0])
		}
	}
	return words
}
