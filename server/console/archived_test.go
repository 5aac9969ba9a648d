package console_test

import (
	"crypto/rand"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/config"
)

// The first look at archived messages shows them, although the broker has to load them. Without the
// archive, pages say why the messages are missing.
func TestArchivedMessages(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.ArchiveLocation = t.TempDir()
	b := startWith(t, c, slog.New(slog.DiscardHandler), nil)
	for _, topic := range []string{"kept", "lost"} {
		b.createTopic(topic, 1, "remote.storage.enable=true", "local.retention.ms=1", "segment.bytes=1048576")
		for _, record := range numbered(4) {
			record.Headers = []kgo.RecordHeader{{Key: "noise", Value: make([]byte, 600<<10)}}
			_, _ = rand.Read(record.Headers[0].Value) // it never fails
			b.produce(topic, record)
		}
	}
	for _, topic := range []string{"kept", "lost"} {
		for poll := time.Tick(50 * time.Millisecond); !strings.Contains(b.get("/topics/"+topic+"/partitions"), "Local from"); {
			<-poll
		}
	}
	if got := strings.Join(numbers(b.get("/topics/kept?from=oldest")), ""); got != "0123" {
		t.Errorf("the page has the messages %s, want 0123", got)
	}
	if err := os.Rename(filepath.Join(c.ArchiveLocation, "segments"), filepath.Join(c.ArchiveLocation, "gone")); err != nil {
		t.Fatal(err)
	}
	for _, query := range []string{"from=oldest", "from=newest", "from=2h", "open=0-0", "find=number"} {
		page := b.send(request(http.MethodGet, "/topics/lost?"+query, nil)).Body.String()
		if !strings.Contains(page, "are in the archive, which fails or is slow") || strings.Contains(page, "no messages") {
			t.Errorf("%s: %s", query, page)
		}
	}
	if page := b.get("/cluster"); !strings.Contains(page, "reading from the archive has failed on node 1") {
		t.Errorf("the cluster's page: %s", page)
	}
}
