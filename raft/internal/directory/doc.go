// Package directory keeps a replaced or rolled-back data directory out of its cluster.
//
// A Keeper has a node's roster and stamps, and the objections of its peers. Nodes exchange them when
// they connect and after each change. docs/internals/adr/0037-directories.md has the argument.
//
// The package promises:
//
//   - A change of the roster is durable before it is visible.
//
//   - When Exchange.ShareRoster returns nil, the peer has stored this node's roster.
//
//   - A node learns nothing from a peer while the directory of either is refused.
//
//   - Objections are never stored.
package directory
