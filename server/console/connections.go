package console

import (
	"cmp"
	"slices"
	"strings"
)

// Connection is a connection of a Kafka client to this node.
type Connection struct {
	ClientID, User, Address, Listener string
	Software                          string // name and version of its library
	Received                          int64  // bytes
}

// connectionsPage lists the connections to this node.
type connectionsPage struct {
	Find    string
	Node    int32
	Rows    []Connection // of this page
	Pages   *pages
	All     int
	Refresh string // URL
}

// connections lists the connections. People may see them if they may describe the cluster, which the
// request for its moves needs, too.
func (v *visit) connections() error {
	if _, err := v.ops.Moves(v.r.Context()); err != nil {
		return err
	}
	page := &connectionsPage{Find: strings.TrimSpace(v.r.URL.Query().Get("find")), Node: v.config.Node, Refresh: v.r.URL.RequestURI()}
	all := v.config.Connections()
	page.All = len(all)
	all = slices.DeleteFunc(all, func(c Connection) bool {
		return !hasText(strings.Join([]string{c.ClientID, c.User, c.Address, c.Software}, "\n"), page.Find)
	})
	slices.SortFunc(all, func(a, b Connection) int {
		return cmp.Or(strings.Compare(a.ClientID, b.ClientID), strings.Compare(a.Address, b.Address))
	})
	page.Rows, page.Pages = pageOf(all, v.r.URL)
	v.answer(v.wanted("connections"), "connections", "connections", "Connections", page)
	return nil
}
