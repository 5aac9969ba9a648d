package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"balsa/protocol/queue"
)

// PauseURL returns the dialog that pauses this group, or resumes it.
func (s queueStats) PauseURL() string {
	if s.Paused {
		return queueURL(s.Queue, "/resume", s.Group, nil)
	}
	return queueURL(s.Queue, "/pause", s.Group, nil)
}

func (v *visit) pauseQueue() error {
	return v.askAboutPause(&dialog{
		Title: "Pause", Button: "Pause deliveries",
		Text: "No worker gets a message until you resume. Messages can still be sent, and they still expire.",
	}, v.cluster.Queues.Pause)
}

func (v *visit) resumeQueue() error {
	d := &dialog{Title: "Resume", Button: "Resume deliveries", Text: "Workers get messages again, within the limits."}
	return v.askAboutPause(d, v.cluster.Queues.Resume)
}

// pauseChange is Pause or Resume of queue.Queues.
type pauseChange func(ctx context.Context, name, group string) (queue.PauseResult, error)

// askAboutPause shows a dialog for the group of the page, or for all groups of its queue.
func (v *visit) askAboutPause(d *dialog, change pauseChange) error {
	name := v.r.PathValue("queue")
	group := cmp.Or(v.r.URL.Query().Get("group"), name)
	stats, err := v.cluster.Queues.Stats(v.r.Context(), name)
	if err != nil {
		return err
	}
	back := queueURL(name, "", group, nil)
	d.Section, d.Subject, d.Back = "queues", link{v.queueLabel(name), back}, back
	if len(stats) > 1 {
		d.Fields = []field{{Name: "only", Label: "Only for group " + group, Kind: "checkbox"}}
	}
	return v.ask(d, func(form url.Values) (string, error) {
		if !form.Has("only") {
			group = ""
		}
		result, err := change(v.r.Context(), name, group)
		switch {
		case err != nil:
		case len(result.Kept) > 0:
			err = &plainError{
				http.StatusConflict, "Group " + result.Kept[0] + " is still paused",
				"Its pause also holds for other topics. Resume only this group to end it in all.",
			}
		case result.Unconfirmed:
			err = &plainError{
				http.StatusConflict, "Not all leaders have confirmed this yet",
				"The change is stored. Each leader follows it when it has the cluster's metadata.",
			}
		}
		return back, err
	})
}
