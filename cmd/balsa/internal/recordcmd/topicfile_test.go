package recordcmd

import (
	"strings"
	"testing"
)

func FuzzTopicFile(f *testing.F) {
	f.Add(`{"balsa_export":1,"partitions":2}` + "\n" + `{"partition":1,"timestamp":"2026-01-01","value":"x","headers":{"a":1}}` + "\n" + `{"end":[]}`)
	f.Fuzz(func(t *testing.T, text string) {
		file, err := openTopicFile(strings.NewReader(text))
		for err == nil && file.end == nil {
			_, err = file.nextChunk()
		}
		if err == nil && len(file.end.Partitions) != int(file.head.Partitions) {
			t.Errorf("the end has %d partitions, the head %d", len(file.end.Partitions), file.head.Partitions)
		}
	})
}
