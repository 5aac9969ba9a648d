package console

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/balance"
)

// maxMoves keeps a request small enough for one entry of the controller's log.
const maxMoves = 500

// clusterPage is the page of the cluster.
type clusterPage struct {
	*overview

	Refresh string // URL
}

// overviewPage shows the nodes, and the partitions that need a look.
func (v *visit) overviewPage() error {
	o, err := v.cluster.overview(v.r.Context())
	if err != nil {
		return err
	}
	v.answer(v.wanted("nodes"), "cluster", "cluster", "Cluster", &clusterPage{o, v.r.URL.RequestURI()})
	return nil
}

// drainPage is the plan to move everything away from a node.
type drainPage struct {
	Node    node
	Moves   []balance.Move
	Rows    []balance.Move // of this page
	Pages   *pages
	Bytes   int64 // to copy
	Problem *plainError
}

// planDrain plans to empty the node in the form.
func (v *visit) planDrain() (*drainPage, error) {
	id, err := strconv.ParseInt(v.r.FormValue("node"), 10, 32)
	if err != nil {
		return nil, badInput("There is no such node", "Choose one in the list of nodes.")
	}
	o, err := v.cluster.overview(v.r.Context())
	if err != nil {
		return nil, err
	}
	if o.Refusal != nil {
		return nil, o.Refusal
	}
	var brokers []balance.Broker
	page := &drainPage{Node: node{ID: -1}}
	for _, n := range o.Nodes {
		b := balance.Broker{ID: n.ID, Rack: n.Rack, Closed: n.Cordoned || n.Down}
		if n.ID == int32(id) {
			page.Node, b.Leaving = n, true
		}
		brokers = append(brokers, b)
	}
	if page.Node.ID < 0 {
		return nil, &plainError{http.StatusNotFound, fmt.Sprintf("There is no node %d", id), "Choose one in the list of nodes."}
	}
	if page.Moves, err = balance.Drain(brokers, o.present); err != nil {
		open := 0
		for _, b := range brokers {
			if !b.Closed && !b.Leaving {
				open++
			}
		}
		page.Problem = &plainError{
			http.StatusConflict, "Node " + strconv.FormatInt(id, 10) + " cannot be drained",
			fmt.Sprintf("Some partitions have more replicas than there are other nodes that take one (%d). Add a node first.", open),
		}
	}
	for i := range page.Moves {
		m := &page.Moves[i]
		page.Bytes += int64(len(m.Added())) * o.sizes[slot{m.Topic, m.Number}]
	}
	page.Rows, page.Pages = pageOf(page.Moves, v.r.URL)
	return page, nil
}

// askDrain shows what a drain would move.
func (v *visit) askDrain() error {
	page, err := v.planDrain()
	if err != nil {
		return err
	}
	v.show(http.StatusOK, "drain", "cluster", fmt.Sprintf("Drain node %d", page.Node.ID), page)
	return nil
}

// drain lets a node get nothing new, and moves everything that it has. The cluster goes on with the
// moves by itself.
func (v *visit) drain() error {
	page, err := v.planDrain()
	if err != nil {
		return err
	}
	if page.Problem == nil {
		err := v.cluster.cordon(v.r.Context(), page.Node.ID, true)
		for begin := 0; err == nil && begin < len(page.Moves); begin += maxMoves {
			err = v.cluster.assign(v.r.Context(), page.Moves[begin:min(begin+maxMoves, len(page.Moves))])
		}
		if err != nil {
			page.Problem = explain(err)
		}
	}
	if page.Problem != nil {
		v.show(page.Problem.Status, "drain", "cluster", fmt.Sprintf("Drain node %d", page.Node.ID), page)
		return nil
	}
	redirect(v.w, v.r, "/cluster")
	return nil
}

// reopen lets a drained node get replicas again.
func (v *visit) reopen() error {
	id, err := strconv.ParseInt(v.r.FormValue("node"), 10, 32)
	if err != nil {
		return badInput("There is no such node", "Choose one in the list of nodes.")
	}
	if err := v.cluster.cordon(v.r.Context(), int32(id), false); err != nil {
		return err
	}
	redirect(v.w, v.r, "/cluster")
	return nil
}

// cordon keeps new replicas from a node, or allows them again (KIP-1066).
func (c *Cluster) cordon(ctx context.Context, id int32, closed bool) error {
	config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	config.Name, config.Op = "cordoned.log.dirs", kmsg.IncrementalAlterConfigOpDelete
	if closed {
		config.Op, config.Value = kmsg.IncrementalAlterConfigOpSet, kmsg.StringPtr("*")
	}
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))
	resource.Configs = append(resource.Configs, config)
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return fmt.Errorf("cordon node %d: %w", id, err)
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return fmt.Errorf("cordon node %d: %w", id, err)
		}
	}
	return nil
}

// assign begins moves.
func (c *Cluster) assign(ctx context.Context, moves []balance.Move) error {
	topics := map[string]int{}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(pageTime.Milliseconds())
	for _, m := range moves {
		i, ok := topics[m.Topic]
		if !ok {
			i = len(req.Topics)
			topics[m.Topic] = i
			t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			t.Topic = m.Topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		p.Partition, p.Replicas = m.Number, m.To
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("move partitions: %w", err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil && p.ErrorCode != kerr.UnknownTopicOrPartition.Code { // deleted since it was planned
				return fmt.Errorf("move partition %d of %s: %w", p.Partition, t.Topic, err)
			}
		}
	}
	return nil
}
