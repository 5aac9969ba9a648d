package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
)

// target is the position to which a reset moves a group.
type target struct {
	kind  int
	value int64 // an offset, or a number of messages
	at    time.Time
}

// Kinds of targets.
const (
	toOldest = iota
	toNewest
	toOffset
	toTime
	byMessages // forward, or back if it is negative
)

// parseTarget parses a target as people write it: newest, oldest, a time, an offset such as 1200,
// or a number of messages to move by, such as +100 or -100. end is the highest end offset.
func parseTarget(text string, now time.Time, end int64) (target, error) {
	switch text {
	case "oldest":
		return target{kind: toOldest}, nil
	case "newest":
		return target{kind: toNewest}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 62); err == nil && (text[0] == '+' || text[0] == '-') {
		return target{kind: byMessages, value: n}, nil
	}
	p, err := parsePosition(text, now, end)
	if p.at.IsZero() {
		return target{kind: toOffset, value: p.offset}, err
	}
	return target{kind: toTime, at: p.at}, nil
}

// offset returns the new offset of a group in a partition. atTime is the first offset at or after the
// target's time; negative: there is none.
func (t target) offset(p *part, atTime int64) int64 {
	to := p.Start
	switch t.kind {
	case toNewest:
		to = p.End
	case toOffset:
		to = t.value
	case toTime:
		if to = atTime; atTime < 0 {
			to = p.End
		}
	case byMessages:
		to = max(p.Committed, p.Start) + t.value
	}
	return max(p.Start, min(to, p.End))
}

// move is the planned change of a group in a partition.
type move struct {
	part

	To int64
}

// Change returns by how many messages the group moves forward.
func (m move) Change() int64 { return m.To - max(m.Committed, 0) }

// LagAfter returns the lag that the group will have.
func (m move) LagAfter() int64 { return m.End - m.To }

// resetPage is the preview of a reset.
type resetPage struct {
	group

	To      string // as it was written
	Exact   string // the same target, but a relative time such as "1h ago" is fixed
	Since   string // how a time in To was read
	Topic   string // only this one
	Topics  []string
	Members []member
	Moves   []move
	Rows    []move // of this page
	Pages   *pages
	Lag     int64 // after the reset
	Problem *plainError
}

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
	g, members, err := v.findGroup(form.Get("name"))
	if err != nil {
		return nil, err
	}
	page := &resetPage{group: *g, To: strings.TrimSpace(form.Get("to")), Topic: form.Get("topic"), Members: members}
	for i := range g.Parts {
		if !slices.Contains(page.Topics, g.Parts[i].Topic) {
			page.Topics = append(page.Topics, g.Parts[i].Topic)
		}
	}
	slices.Sort(page.Topics)
	if page.To == "" {
		return page, nil
	}
	now, end := v.config.Now(), int64(0)
	for i := range g.Parts {
		if page.Topic == "" || page.Topic == g.Parts[i].Topic {
			end = max(end, g.Parts[i].End)
		}
	}
	to, err := parseTarget(page.To, now, end)
	if err != nil {
		page.Problem = &plainError{
			http.StatusBadRequest, "“" + page.To + "” is no place in a topic",
			err.Error() + ". You can also write oldest, newest, an offset such as 1200, or +100 and -100 to move by messages.",
		}
		return page, nil
	}
	if page.Exact = page.To; to.kind == toTime {
		page.Exact, page.Since = to.at.Format(time.RFC3339Nano), human.Describe(to.at, now)
	}
	if err := page.plan(v.r.Context(), &v.cluster, to); err != nil {
		page.Moves, page.Problem = nil, explain(err)
	}
	return page, nil
}

// plan finds the new offsets.
func (p *resetPage) plan(ctx context.Context, c *Cluster, to target) error {
	read := map[string][]int32{}
	for i := range p.Parts {
		if part := &p.Parts[i]; part.End >= 0 && (p.Topic == "" || p.Topic == part.Topic) {
			read[part.Topic] = append(read[part.Topic], part.Partition)
			p.Moves = append(p.Moves, move{part: *part})
		}
	}
	var times map[string]map[int32]int64
	if to.kind == toTime {
		var err error
		if times, err = c.offsets(ctx, read, to.at.UnixMilli()); err != nil {
			return err
		}
	}
	for i := range p.Moves {
		m := &p.Moves[i]
		atTime, ok := times[m.Topic][m.Partition]
		if to.kind == toTime && !ok {
			return fmt.Errorf("partition %d of %s: %w", m.Partition, m.Topic, kerr.LeaderNotAvailable)
		}
		m.To = to.offset(&m.part, atTime)
		p.Lag += m.End - m.To
	}
	return nil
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
	if len(page.Members) > 0 {
		page.Problem = &plainError{http.StatusConflict, "The group has members, which would overwrite the reset", "Stop its consumers first."}
	}
	if page.Problem == nil && len(page.Moves) > 0 {
		if err := v.cluster.commit(v.r.Context(), &page.group, page.Moves); err != nil {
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

// commit stores new offsets of a group without members.
func (c *Cluster) commit(ctx context.Context, g *group, moves []move) error {
	byTopic := map[string][]move{}
	for _, m := range moves {
		byTopic[m.Topic] = append(byTopic[m.Topic], m)
	}
	if g.Type == shareGroup {
		return c.alterShare(ctx, g.Name, byTopic)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = g.Name, -1
	for topic, moves := range byTopic {
		to := kmsg.NewOffsetCommitRequestTopic()
		to.Topic = topic
		for _, m := range moves {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset = m.Partition, m.To
			to.Partitions = append(to.Partitions, p)
		}
		req.Topics = append(req.Topics, to)
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return fmt.Errorf("commit offsets of group %s: %w", g.Name, err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("commit the offset of %s/%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	return nil
}

func (c *Cluster) alterShare(ctx context.Context, group string, byTopic map[string][]move) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for topic, moves := range byTopic {
		to := kmsg.NewAlterShareGroupOffsetsRequestTopic()
		to.Topic = topic
		for _, m := range moves {
			p := kmsg.NewAlterShareGroupOffsetsRequestTopicPartition()
			p.Partition, p.StartOffset = m.Partition, m.To
			to.Partitions = append(to.Partitions, p)
		}
		req.Topics = append(req.Topics, to)
	}
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("alter the offsets of group %s: %w", group, err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("alter the offset of %s/%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	return nil
}
