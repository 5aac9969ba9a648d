package console_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestPauseAndResumeAQueue(t *testing.T) {
	root, guest, _ := startGuarded(t)
	root.post("/new/queue", formOf(t, "name=jobs&partitions=1"))
	if w := guest.send(request(http.MethodPost, "/queues/jobs/pause", nil)); w.Code != http.StatusForbidden {
		t.Errorf("a guest pauses the queue: %d", w.Code)
	}
	root.post("/queues/jobs/pause", nil)
	if page := root.get("/queues/jobs"); !strings.Contains(page, "is paused") || !strings.Contains(page, "/resume") {
		t.Errorf("the page does not show the pause: %s", page)
	}
	root.post("/queues/jobs/resume", nil)
	if page := root.get("/queues"); strings.Contains(page, "paused") {
		t.Errorf("the pause has not ended: %s", page)
	}
}
