package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"balsa/protocol/client/operator"
)

// readersPage shows the groups that read a topic, those with the largest lag first.
type readersPage struct {
	topicHead

	Groups []group
	Pages  *pages
}

func (v *visit) readers() error {
	ctx := v.r.Context()
	head, t, _, err := v.topicHead("groups")
	if err != nil {
		return err
	}
	groups, err := v.ops.GroupsAround(ctx, t.Name)
	if err != nil {
		return err
	}
	if err := v.ops.Measure(ctx, groups, []operator.Topic{t}); err != nil {
		return err
	}
	page := &readersPage{topicHead: head}
	for i := range groups {
		g := &groups[i]
		g.Progress = slices.DeleteFunc(g.Progress, func(p operator.Progress) bool { return p.Topic != t.Name })
		if len(g.Progress) > 0 {
			page.Groups = append(page.Groups, groupOf(g))
		}
	}
	slices.SortFunc(page.Groups, func(a, b group) int { return cmp.Or(cmp.Compare(b.Lag, a.Lag), strings.Compare(a.Name, b.Name)) })
	page.Groups, page.Pages = pageOf(page.Groups, v.r.URL)
	v.show(http.StatusOK, "readers", "topics", t.Name, page)
	return nil
}
