package console

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"balsa/protocol/client/operator"
)

// clusterPage is the page of the cluster.
type clusterPage struct {
	*operator.Health

	Sizes   map[operator.Partition]int64 // of the partitions that move
	Refresh string                       // URL
	Now     time.Time
}

// Used returns the share of a disk that is in use, in percent; negative: unknown.
func (*clusterPage) Used(d operator.Disk) int64 {
	if d.Total <= 0 || d.Free < 0 {
		return -1
	}
	return 100 * (d.Total - d.Free) / d.Total
}

// Others returns the findings that the part about the archive lacks.
func (p *clusterPage) Others() []operator.Finding {
	return slices.DeleteFunc(p.Findings(), func(f operator.Finding) bool {
		return p.Archive != nil && slices.Contains(p.Archive.Problems, f)
	})
}

// TroubledOf returns the troubled partitions of internal topics, or those of users' topics.
func (p *clusterPage) TroubledOf(internal bool) []operator.Troubled {
	return slices.DeleteFunc(slices.Clone(p.Troubled), func(t operator.Troubled) bool {
		return t.Internal() != internal
	})
}

// health shows the nodes, and the partitions that need a look.
func (v *visit) health() error {
	health, err := v.ops.Health(v.r.Context(), 0)
	if err != nil {
		return err
	}
	page := &clusterPage{Health: health, Refresh: v.r.URL.RequestURI(), Now: v.now()}
	if health.Moving > 0 {
		page.Sizes = v.ops.Sizes(v.r.Context(), health.Moves.Partitions())
	}
	v.answer(v.wanted("nodes"), "cluster", "cluster", "Cluster", page)
	return nil
}

// drainPage is the plan to move everything away from a node.
type drainPage struct {
	Node    int32
	Moves   []operator.Move
	Rows    []operator.Move // of this page
	Pages   *pages
	Bytes   int64 // to copy
	Problem *plainError
}

// chosenNode returns the id of the node in the form or the query.
func (v *visit) chosenNode() (int32, error) {
	id, err := strconv.ParseInt(v.r.FormValue("node"), 10, 32)
	if err != nil {
		return 0, badInput("There is no such node", "Choose one in the list of nodes.")
	}
	return int32(id), nil
}

// planDrain plans to empty the node in the form.
func (v *visit) planDrain() (*drainPage, error) {
	id, err := v.chosenNode()
	if err != nil {
		return nil, err
	}
	layout, err := v.ops.Layout(v.r.Context())
	if err != nil {
		return nil, err
	}
	if layout.Known(id) != nil {
		return nil, &plainError{http.StatusNotFound, fmt.Sprintf("There is no node %d", id), "Choose one in the list of nodes."}
	}
	page := &drainPage{Node: id}
	if page.Moves, err = layout.PlanDrain(id); err != nil {
		page.Problem = &plainError{
			http.StatusConflict, fmt.Sprintf("Node %d cannot be drained", id),
			fmt.Sprintf("Some partitions have more replicas than there are other nodes that take one (%d). Add a node first.", layout.Open()),
		}
	}
	for i := range page.Moves {
		page.Bytes += layout.BytesToCopy(&page.Moves[i])
	}
	page.Rows, page.Pages = pageOf(page.Moves, v.r.URL)
	return page, nil
}

// askDrain shows the moves of a drain.
func (v *visit) askDrain() error {
	page, err := v.planDrain()
	if err != nil {
		return err
	}
	v.show(http.StatusOK, "drain", "cluster", fmt.Sprintf("Drain node %d", page.Node), page)
	return nil
}

// drain cordons a node and moves all its replicas. The cluster goes on with the moves by itself.
func (v *visit) drain() error {
	page, err := v.planDrain()
	if err != nil {
		return err
	}
	if page.Problem == nil {
		if err = v.ops.Cordon(v.r.Context(), page.Node, true); err == nil {
			err = v.ops.Move(v.r.Context(), page.Moves)
		}
		if err != nil {
			page.Problem = explain(err)
		}
	}
	if page.Problem != nil {
		v.show(page.Problem.Status, "drain", "cluster", fmt.Sprintf("Drain node %d", page.Node), page)
		return nil
	}
	redirect(v.w, v.r, "/cluster")
	return nil
}

// reopen lets a drained node get replicas again.
func (v *visit) reopen() error {
	id, err := v.chosenNode()
	if err != nil {
		return err
	}
	if err := v.ops.Cordon(v.r.Context(), id, false); err != nil {
		return err
	}
	redirect(v.w, v.r, "/cluster")
	return nil
}
