package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"balsa/protocol/client/operator"
)

// nodePage shows the partitions of a node, first those that it leads. Internal topics come last.
type nodePage struct {
	Node  int32
	Find  string
	Rows  []placed // of this page
	Pages *pages
}

// placed is a partition with the nodes that have it.
type placed struct {
	Topic         string
	Partition     int32
	Leader        int32 // negative: none
	Replicas, ISR []int32
}

func (v *visit) nodePage() error {
	id, err := v.chosenNode()
	if err != nil {
		return err
	}
	topics, err := v.ops.Topics(v.r.Context())
	if err != nil {
		return err
	}
	page := &nodePage{Node: id, Find: typed(v.r.URL.Query(), "find")}
	var all []placed
	found := v.finder(page.Find, topicNames(topics))
	for i := range topics {
		t := &topics[i]
		for j := range t.Partitions {
			if p := &t.Partitions[j]; slices.Contains(p.Replicas, page.Node) && found(t.Name) {
				all = append(all, placed{t.Name, p.Partition, p.Leader, p.Replicas, p.ISR})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b placed) int { return cmp.Compare(page.rank(a), page.rank(b)) })
	page.Rows, page.Pages = pageOf(all, v.r.URL)
	v.show(http.StatusOK, "node", "cluster", "Node "+strconv.Itoa(int(id)), page)
	return nil
}

func (n *nodePage) rank(p placed) (rank int) {
	if slices.Contains(operator.InternalTopics(), p.Topic) {
		rank += 2
	}
	if p.Leader != n.Node {
		rank++
	}
	return rank
}
