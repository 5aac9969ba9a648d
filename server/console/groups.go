package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/mirroring"
)

// group is a group with its progress, for a page.
type group struct {
	*operator.Group

	Lag     int64 // -1: it reads no partition, or the lag in one is unknown
	History history
}

func groupOf(g *operator.Group) group { return group{Group: g, Lag: g.ExactLag()} }

// URL returns the page of the group. Its name can have any characters.
func (g group) URL() string { return "/groups?" + url.Values{"name": {g.Name}}.Encode() }

// Kind returns the group's protocol in words.
func (g group) Kind() string {
	return map[operator.GroupType]string{operator.ShareGroup: "queue", operator.StreamsGroup: "streams"}[g.Type]
}

// Stopped reports whether the group has a lag and nobody reads. Workers of queues, and consumers
// that assign their partitions themselves, read without being members.
func (g group) Stopped() bool {
	return g.Lag > 0 && g.State == operator.EmptyGroup && g.Type != operator.ShareGroup && g.History.Out <= 0 &&
		g.Name != mirroring.NotesGroup
}

// withHistory returns measured groups with their last hour.
func (v *visit) withHistory(measured ...operator.Group) []group {
	all, zone := make([]group, len(measured)), v.now().Location()
	for i, h := range v.ops.GroupHistory(v.r.Context(), measured...) {
		all[i] = groupOf(&measured[i])
		all[i].History = history{h, zone}
	}
	return all
}

// groupsPage is the list of groups.
type groupsPage struct {
	Find    string
	Groups  []group
	Pages   *pages
	Refresh string // URL
}

// groups lists the groups with their lag, or shows one.
func (v *visit) groups() error {
	if name := v.r.URL.Query().Get("name"); name != "" {
		return v.group(name)
	}
	ctx := v.r.Context()
	all, err := v.ops.Groups(ctx)
	if err != nil {
		return err
	}
	page := &groupsPage{Find: typed(v.r.URL.Query(), "find"), Refresh: v.r.URL.RequestURI()}
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	found := v.finder(page.Find, names)
	all = slices.DeleteFunc(all, func(g operator.Group) bool {
		// The page of a queue shows its dead letters.
		return g.Type == operator.ShareGroup && strings.HasSuffix(g.Name, queue.DeadLetterSuffix) || !found(g.Name)
	})
	all, page.Pages = pageOf(all, v.r.URL)
	topics, err := v.ops.Topics(ctx)
	if err != nil {
		return err
	}
	if err := v.ops.Measure(ctx, all, topics); err != nil {
		return err
	}
	page.Groups = v.withHistory(all...)
	v.answer(v.wanted("groups"), "groups", "groups", "Groups", page)
	return nil
}

// groupPage is the page of one group.
type groupPage struct {
	group

	Rows    []operator.Progress // of this page, the largest lag first
	Pages   *pages
	Refresh string // URL
}

// Address returns the host of a member without Kafka's slash.
func (*groupPage) Address(host string) string { return strings.TrimPrefix(host, "/") }

func (v *visit) group(name string) error {
	g, err := v.ops.Group(v.r.Context(), name)
	if err != nil {
		return err
	}
	page := &groupPage{group: v.withHistory(*g)[0], Refresh: v.r.URL.RequestURI()}
	rows := slices.SortedStableFunc(slices.Values(g.Progress), func(a, b operator.Progress) int { return cmp.Compare(b.Lag, a.Lag) })
	page.Rows, page.Pages = pageOf(rows, v.r.URL)
	v.answer(v.wanted("progress"), "group", "groups", name, page)
	return nil
}
