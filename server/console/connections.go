package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Connection is a connection of a Kafka or AMQP client to a node.
type Connection struct {
	ClientID, User, Address, Listener string
	Software                          string // name and version of its library
	Received                          int64  // bytes; negative: unknown
}

// connectionsPage lists the connections to all nodes.
type connectionsPage struct {
	Find    string
	Rows    []connectionRow // of this page
	Pages   *pages
	Silent  []int32 // nodes whose connections are missing
	Refresh string  // URL
}

type connectionRow struct {
	Connection

	Node int32
}

// connections lists the connections. People may see them if they may describe the cluster, which
// the request for its moves needs, too.
func (v *visit) connections() error {
	if _, err := v.ops.Moves(v.r.Context()); err != nil {
		return err
	}
	page := &connectionsPage{Find: typed(v.r.URL.Query(), "find"), Refresh: v.r.URL.RequestURI()}
	byNode := map[int32][]Connection{v.config.Node: v.config.Connections()}
	if v.config.OtherConnections != nil {
		others, silent := v.config.OtherConnections(v.r.Context())
		maps.Copy(byNode, others)
		page.Silent = slices.Sorted(slices.Values(silent))
	}
	var all []connectionRow
	for node, connections := range byNode {
		for _, c := range connections {
			if hasText(strings.Join([]string{c.ClientID, c.User, c.Address, c.Software, c.Listener}, "\n"), page.Find) {
				all = append(all, connectionRow{c, node})
			}
		}
	}
	slices.SortFunc(all, func(a, b connectionRow) int {
		return cmp.Or(strings.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Node, b.Node), strings.Compare(a.Address, b.Address))
	})
	page.Rows, page.Pages = pageOf(all, v.r.URL)
	v.answer(v.wanted("connections"), "connections", "connections", "Connections", page)
	return nil
}
