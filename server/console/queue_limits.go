package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

// Reasons says why messages wait although they are due.
func (s queueStats) Reasons() []string {
	if s.Paused {
		return []string{operator.QueueFor(s.Queue, s.Group) + " is paused"}
	}
	reasons := operator.WhyHeld(s.Held)
	if s.Reserved {
		reasons = append(reasons, operator.WhyReserved)
	}
	if s.Full != "" {
		reasons = append(reasons, operator.WhyFull(s.Full))
	}
	return reasons
}

// limitsPage lists the limit of a group, and its overrides.
type limitsPage struct {
	queueHead

	Limits []limitRow
	Pages  *pages
	New    string // URL
}

type limitRow struct {
	queue.Limit
	Shown, URL string // the key for people, and the dialog that changes its limit
}

func (v *visit) queueLimits() error {
	head, err := v.queueHead(v.r.PathValue("queue"), "limits")
	if err != nil {
		return err
	}
	stats := head.Queue
	limits, err := v.cluster.Queues.Limits(v.r.Context(), stats.Queue, stats.Group)
	if err != nil {
		return err
	}
	page := &limitsPage{queueHead: head, New: queueURL(stats.Queue, "/limit", stats.Group, url.Values{"new": {"1"}})}
	limits, page.Pages = pageOf(limits, v.r.URL)
	for _, l := range limits {
		page.Limits = append(page.Limits, limitRow{l, safetext.Line(l.Key), queueURL(stats.Queue, "/limit", stats.Group, url.Values{"key": {l.Key}})})
	}
	v.show(http.StatusOK, "limits", "queues", "Limits of "+stats.Queue, page)
	return nil
}

// limitFields ask for the limits of a key, and readLimits reads them.
func limitFields(l queue.Limit) []field {
	return []field{
		{Name: "per-key", Label: "Messages of a key in flight", Value: l.PerKey, Example: "none, or 5", Half: true},
		{Name: "rate", Label: "Deliveries of a key in a time", Value: l.Rate, Example: "none, or 100/1m", Half: true},
	}
}

func readLimits(form url.Values) (perKey, rate string, err error) {
	perKey, rate = typed(form, "per-key"), typed(form, "rate")
	if _, err := keylimit.ParseInFlight(perKey); err != nil && perKey != "" {
		return "", "", badInput("This is no limit", err.Error())
	}
	if _, err := keylimit.ParseRate(rate); err != nil && rate != "" {
		return "", "", badInput("This is no rate", err.Error())
	}
	return perKey, rate, nil
}

// changeLimit changes the limit of a group, or changes, adds or removes an override.
func (v *visit) changeLimit() error {
	ctx, query := v.r.Context(), v.r.URL.Query()
	name := v.r.PathValue("queue")
	limit := queue.Limit{Group: cmp.Or(query.Get("group"), name), Key: query.Get("key")}
	limits, err := v.cluster.Queues.Limits(ctx, name, limit.Group)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(limits, func(l queue.Limit) bool { return l.Key == limit.Key }); i >= 0 && !query.Has("new") {
		limit = limits[i]
	}
	back := queueURL(name, "/limits", limit.Group, nil)
	d := &dialog{
		Section: "queues", Subject: link{v.queueLabel(name), back}, Back: back,
		Title: "Limit of each key", Button: "Save", Fields: limitFields(limit),
		Text: "A change applies at once. With 0 in flight the messages wait.",
	}
	switch {
	case query.Has("new"):
		d.Title, d.Fields = "New override", append([]field{{Name: "for", Label: "Key", Required: true}}, d.Fields...)
	case limit.Key != "":
		d.Title = "Override for " + safetext.Line(limit.Key)
		d.Fields = append(d.Fields, field{Name: "remove", Label: "Remove this override", Kind: "checkbox"})
	}
	return v.ask(d, func(form url.Values) (string, error) {
		if form.Has("remove") {
			return back, v.cluster.Queues.ResetLimit(ctx, name, limit.Group, limit.Key)
		}
		if query.Has("new") {
			if limit.Key = form.Get("for"); limit.Key == "" {
				return "", badInput("An override needs a key", "")
			}
		}
		return back, v.saveLimit(name, limit, form)
	})
}

// saveLimit stores the values of a form that differ from those shown. So an override for one of the
// two limits goes on following the group's other one.
func (v *visit) saveLimit(name string, shown queue.Limit, form url.Values) error {
	perKey, rate, err := readLimits(form)
	if err != nil {
		return err
	}
	changed := func(typed, before string) string {
		if before != "" { // a field that was emptied
			typed = cmp.Or(typed, queue.NoLimit)
		}
		if typed == before {
			return ""
		}
		return typed
	}
	l := queue.Limit{Group: shown.Group, Key: shown.Key, PerKey: changed(perKey, shown.PerKey), Rate: changed(rate, shown.Rate)}
	switch {
	case l.PerKey != "" || l.Rate != "":
		return v.cluster.Queues.SetLimit(v.r.Context(), name, l)
	case shown.PerKey == "":
		return badInput("An override needs a limit", "Write a number of messages in flight, a rate, or none.")
	}
	return nil
}

// cancelMessage cancels the open message for all groups of its queue.
func (v *visit) cancelMessage() error {
	query := v.r.URL.Query()
	partition, offset, ok := parsePlace(query.Get("open"))
	if !ok {
		return badInput("This link is damaged", "Choose the message in its list.")
	}
	id := queue.ID{Queue: v.r.PathValue("queue"), Place: queue.Place{Partition: partition, Offset: offset}}
	results, err := v.cluster.Queues.Cancel(v.r.Context(), id)
	if err != nil {
		return err
	}
	switch r := results[0]; {
	case r.Err == nil:
		redirect(v.w, v.r, queueURL(id.Queue, "", query.Get("group"), nil))
		return nil
	case len(r.Groups) > 0:
		return &plainError{http.StatusConflict, "This message was cancelled only for " + strings.Join(r.Groups, ", "), r.Err.Error()}
	case errors.Is(r.Err, queue.ErrInFlight), errors.Is(r.Err, queue.ErrDone), errors.Is(r.Err, queue.ErrNoMessage):
		return &plainError{http.StatusConflict, "This message cannot be cancelled", r.Err.Error()}
	default:
		return r.Err
	}
}
