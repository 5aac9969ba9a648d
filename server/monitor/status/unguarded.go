package status

import (
	"balsa/protocol"
)

// unguarded returns the security that this node has in its data, but does not enforce. A cluster may have
// been opened on purpose, and users are created before the listeners ask for them.
func (n *Node) unguarded() (u protocol.Unguarded) {
	if n.config.Settings.Authorize {
		return u
	}
	img := n.image()
	if u.ACLs = img.ACLs.Len(); n.config.AdmitsAnonymous {
		u.Users = len(img.SCRAM)
	}
	return u
}

// overruled returns the settings of this node that wait for other nodes.
func (n *Node) overruled() (all []protocol.Overruled) {
	for _, o := range n.config.Resolver.Overruled(n.image()) {
		setting := protocol.Overruled{Setting: o.Setting, Own: o.Own, Cluster: o.Cluster}
		for _, id := range o.Others {
			setting.Others = append(setting.Others, int32(id))
		}
		all = append(all, setting)
	}
	return all
}
