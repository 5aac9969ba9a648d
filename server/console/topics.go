package console

import (
	"net/http"
	"slices"

	"balsa/internal/backlog"
	"balsa/internal/operator"
)

// topicsPage is the list of topics.
type topicsPage struct {
	Find   string
	Topics []topicRow
	Pages  *pages
}

type topicRow struct {
	operator.Replication

	Name       string
	Partitions int
	Stored     int64 // -1: unknown
	Size       int64 // bytes of one replica of each partition; -1: unknown
}

// topics lists the topics.
func (v *visit) topics() error {
	ctx := v.r.Context()
	all, err := v.ops.Topics(ctx)
	if err != nil {
		return err
	}
	page := topicsPage{Find: typed(v.r.URL.Query(), "find")}
	all = slices.DeleteFunc(all, func(t operator.Topic) bool { return t.Internal || !hasText(t.Name, page.Find) })
	all, page.Pages = pageOf(all, v.r.URL)
	extents, err := v.ops.Extents(ctx, operator.Committed, all...)
	if err != nil {
		return err
	}
	var partitions []operator.Partition
	for i := range all {
		partitions = append(partitions, all[i].All()...)
	}
	sizes := v.ops.Sizes(ctx, partitions)
	for _, t := range all {
		row := topicRow{Replication: t.Replication(), Name: t.Name, Partitions: len(t.Partitions), Stored: extents.Records(&t)}
		for _, p := range t.All() {
			size, known := sizes[p]
			if !known {
				row.Size = backlog.Unknown
				break
			}
			row.Size += size
		}
		page.Topics = append(page.Topics, row)
	}
	v.show(http.StatusOK, "topics", "topics", "Topics", page)
	return nil
}
