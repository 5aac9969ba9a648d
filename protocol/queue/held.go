package queue

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/tagged"
)

// Held says why messages wait for a group although they are due.
type Held struct {
	// These count the waiting messages whose key is at its limit in flight, has used up its rate, or has
	// an earlier message that is not done in an ordered group.
	ByInFlight int64 `json:"by_in_flight"`
	ByRate     int64 `json:"by_rate"`
	ByOrder    int64 `json:"by_order"`
	// Keys are the few keys with most of these messages, the largest first. Only clients that may read
	// the messages get them.
	Keys []HeldKey `json:"keys,omitempty"`
	// IndexFull means that a leader's index of waiting messages is at its limit. Later messages wait
	// until earlier ones are done.
	IndexFull bool `json:"index_full,omitzero"`
}

// HeldKey is a key whose messages wait in one partition.
type HeldKey struct {
	// Key is the beginning of the key, as its producer wrote it: escape it for a terminal. It is nil for
	// the messages without a key.
	Key     *string `json:"key"`
	Waiting int64   `json:"waiting"`
	Reason  string  `json:"reason"` // in_flight, rate or order
	Why     string  `json:"why"`    // the reason for people, such as "the key has 5 of 5 in flight"
}

// maxHeldKeys bounds Held.Keys.
const maxHeldKeys = 5

// addReports asks the leaders why messages wait. Without an answer it adds nothing, because the
// reasons are only for display.
func (q *Queues) addReports(ctx context.Context, s *Stats) {
	if s.Waiting <= 0 && s.Delayed <= 0 && len(s.Partitions) <= 1 { // one partition has no misplaced messages
		return
	}
	var topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic
	for _, p := range s.Partitions {
		name := cmp.Or(p.Topic, s.Queue)
		if n := len(topics); n == 0 || topics[n-1].Topic != name {
			topics = append(topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: name})
		}
		t := &topics[len(topics)-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}
	answer, ok := q.askLeaders(ctx, s.Group, topics)
	if !ok {
		return
	}
	told, oldest := 0, -1.0
	for _, t := range answer {
		for _, p := range t.Partitions {
			report := reportIn(&p.UnknownTags)
			where := ""
			if len(s.Partitions) > 1 {
				where = fmt.Sprintf(" (partition %d)", p.Partition)
			}
			s.addReport(&report, where, time.Now())
			if report.DueSince != 0 {
				told++
			}
			if report.DueSince > 0 {
				oldest = max(oldest, time.Since(time.UnixMilli(report.DueSince)).Seconds(), 0)
			}
		}
	}
	if told == len(s.Partitions) && s.OldestSeconds >= 0 { // only the leaders know which messages are due
		s.OldestSeconds = oldest
	}
}

// askLeaders describes a group with the reports of its partitions' leaders. nil asks for all topics.
func (q *Queues) askLeaders(
	ctx context.Context, group string, topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic,
) (answer []kmsg.DescribeShareGroupOffsetsResponseGroupTopic, ok bool) {
	g := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	g.GroupID, g.Topics = group, topics
	g.UnknownTags.Set(tagged.WantReport, nil)
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = append(req.Groups, g)
	resp, err := request[*kmsg.DescribeShareGroupOffsetsResponse](ctx, q.client, req)
	if err != nil || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
		return nil, false
	}
	return resp.Groups[0].Topics, true
}

// reportIn returns the report in the tags of a partition. It is zero if the leader has sent none.
func reportIn(tags *kmsg.Tags) (report keylimit.Report) {
	if json.Unmarshal(protocol.BytesTag(tags, tagged.Report), &report, jsonform.Lenient) != nil {
		return keylimit.Report{}
	}
	return report
}

// addReport adds the report of a partition. where names it for the messages without a key, which each
// partition may have.
func (s *Stats) addReport(r *keylimit.Report, where string, now time.Time) {
	s.High, s.Low, s.Full = s.High+r.High, s.Low+r.Low, cmp.Or(s.Full, r.Overflow)
	s.Reserved = s.Reserved || r.Reserved
	if r.Misplaced != nil {
		s.Misplaced = cmp.Or(s.Misplaced, &protocol.Misplaced{})
		(*keylimit.Misplaced)(s.Misplaced).Add(*r.Misplaced)
	}
	inFlight, rate, order := r.Held[keylimit.ByInFlight], r.Held[keylimit.ByRate], r.Held[keylimit.ByOrder]
	if inFlight+rate+order == 0 && !r.Full {
		return
	}
	s.Held = cmp.Or(s.Held, &Held{})
	h := s.Held
	h.ByInFlight, h.ByRate, h.ByOrder, h.IndexFull = h.ByInFlight+inFlight, h.ByRate+rate, h.ByOrder+order, h.IndexFull || r.Full
	for _, k := range r.Keys {
		held := HeldKey{Waiting: k.Waiting, Reason: string(k.Reason), Why: why(&k, now)}
		if k.Key != nil {
			held.Key = kmsg.StringPtr(string(k.Key))
		} else {
			held.Why += where
		}
		h.Keys = append(h.Keys, held)
	}
	slices.SortStableFunc(h.Keys, func(a, b HeldKey) int { return cmp.Compare(b.Waiting, a.Waiting) })
	h.Keys = h.Keys[:min(len(h.Keys), maxHeldKeys)]
}

func why(k *keylimit.HeldKey, now time.Time) string {
	next := ""
	if k.Until > 0 {
		next = "; the next can go in " + max(time.UnixMilli(k.Until).Sub(now).Round(time.Second), time.Second).String()
	}
	switch {
	case k.Reason == keylimit.ByInFlight && k.MaxInFlight == 0:
		return "the key is paused"
	case k.Reason == keylimit.ByInFlight:
		return fmt.Sprintf("the key has %d of %d in flight", k.InFlight, k.MaxInFlight)
	case k.Reason == keylimit.ByRate:
		return "the key has used up its rate of " + k.Rate + next
	case k.Reason == keylimit.ByOrder && k.Until > 0:
		return "an earlier message of the key is delayed" + next
	case k.Reason == keylimit.ByOrder:
		return "an earlier message of the key is in flight"
	}
	return string(k.Reason) // of a later release
}
