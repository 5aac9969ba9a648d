package console

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

// parseTarget parses a target as people write it: newest, oldest, a time, an offset such as 1200,
// or a number of messages to move by, such as +100 or -100. end is the highest end offset.
func parseTarget(text string, now time.Time, end int64) (operator.Target, error) {
	switch text {
	case "oldest":
		return operator.Target{Kind: operator.ToEarliest}, nil
	case "newest":
		return operator.Target{Kind: operator.ToLatest}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 62); err == nil && (text[0] == '+' || text[0] == '-') {
		return operator.Target{Kind: operator.ShiftBy, Value: n}, nil
	}
	p, err := parsePosition(text, now, end)
	if p.at.IsZero() {
		return operator.Target{Kind: operator.ToOffset, Value: p.offset}, err
	}
	return operator.Target{Kind: operator.ToTime, At: p.at}, nil
}

// resetPage is the preview of a reset.
type resetPage struct {
	group

	To      string // as it was written
	Exact   string // the same target, but a relative time such as "1h ago" is fixed
	Since   string // how a time in To was read
	Topic   string // only this one
	Topics  []string
	Moves   []operator.Reset
	Rows    []operator.Reset // of this page
	Pages   *pages
	After   int64 // the lag after the reset
	Problem *plainError
}

// Change returns by how many messages the group moves forward in a partition.
func (*resetPage) Change(r operator.Reset) int64 { return r.New - max(r.Committed, 0) }

// Choices are the targets that people need most.
func (p *resetPage) Choices() []string {
	return []string{"oldest", "1d ago", "1h ago", "10m ago", "newest"}
}

// Preview returns the URL of the preview for a target.
func (p *resetPage) Preview(to string) string {
	query := url.Values{"name": {p.Name}, "to": {to}}
	if p.Topic != "" {
		query.Set("topic", p.Topic)
	}
	return "/groups/reset?" + query.Encode()
}

// preview shows what a reset would do.
func (v *visit) preview() error {
	page, err := v.planReset(v.r.URL.Query())
	if err != nil {
		return err
	}
	page.Rows, page.Pages = pageOf(page.Moves, v.r.URL)
	v.show(http.StatusOK, "reset", "groups", "Reset "+page.Name, page)
	return nil
}

// planReset reads the form of a reset and plans it.
func (v *visit) planReset(form url.Values) (*resetPage, error) {
	g, err := v.ops.Group(v.r.Context(), form.Get("name"))
	if err != nil {
		return nil, err
	}
	page := &resetPage{group: groupOf(g), To: strings.TrimSpace(form.Get("to")), Topic: form.Get("topic")}
	var chosen []operator.Partition
	now, end := v.now(), int64(0)
	for _, p := range g.Progress {
		page.Topics = append(page.Topics, p.Topic)
		if page.Topic == "" || page.Topic == p.Topic {
			chosen, end = append(chosen, p.Partition), max(end, p.End)
		}
	}
	if page.Topics = slices.Compact(page.Topics); page.To == "" {
		return page, nil
	}
	to, err := parseTarget(page.To, now, end)
	if err != nil {
		page.Problem = &plainError{
			http.StatusBadRequest, "“" + page.To + "” is no place in a topic",
			err.Error() + ". You can also write oldest, newest, an offset such as 1200, or +100 and -100 to move by messages.",
		}
		return page, nil
	}
	if page.Exact = page.To; to.Kind == operator.ToTime {
		page.Exact, page.Since = to.At.Format(time.RFC3339Nano), human.Describe(to.At, now)
	}
	if page.Moves, err = v.ops.PlanReset(v.r.Context(), g, chosen, to); err != nil {
		page.Problem = explain(err)
	}
	for _, r := range page.Moves {
		page.After += r.Lag
	}
	return page, nil
}

// reset moves a group, and shows it.
func (v *visit) reset() error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxLoginBytes)
	if err := v.r.ParseForm(); err != nil {
		return badInput("This form is damaged", "Open the page again.")
	}
	page, err := v.planReset(v.r.PostForm)
	if err != nil {
		return err
	}
	if page.Problem == nil {
		if err := v.ops.Reset(v.r.Context(), page.Group, page.Moves); err != nil {
			page.Problem = explain(err)
		}
	}
	if page.Problem != nil {
		page.Rows, page.Pages = pageOf(page.Moves, v.r.URL)
		v.show(page.Problem.Status, "reset", "groups", "Reset "+page.Name, page)
		return nil
	}
	redirect(v.w, v.r, page.URL())
	return nil
}
