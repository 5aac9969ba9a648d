package management

import (
	"slices"
	"sync"
	"weak"

	"balsa/internal/rules/routing"
	"balsa/server/acl"
	"balsa/server/cluster"
)

// maxQueueLists bounds the lists that queueLists keeps.
const maxQueueLists = 8

// queueLists keeps the sorted names of the queues that recent callers see, until the metadata changes. So a
// page of the list costs as much as its rows.
type queueLists struct {
	mu    sync.Mutex // guards the fields below
	image weak.Pointer[cluster.Image]
	lists map[viewer][]routing.Name
}

// viewer has all that decides which queues of an image a request sees.
type viewer struct {
	user      acl.Principal
	host      string
	vhost     string
	allVHosts bool
}

// visibleNames returns the names of visibleQueues. The result is read-only.
func (r *request) visibleNames() []routing.Name {
	vhost, named := r.path["vhost"]
	key, image, c := viewer{vhost: vhost, allVHosts: !named}, weak.Make(r.image), &r.queueLists
	if r.rights != nil {
		key.user, key.host = r.caller.Principal, r.caller.Host
	}
	c.mu.Lock()
	names, known := c.lists[key]
	known = known && c.image == image
	c.mu.Unlock()
	if known {
		return names
	}
	names = nil
	for topic := range r.image.TopicsByName {
		if name, visible := r.visibleName(topic); visible {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, compareNames)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.image != image || len(c.lists) >= maxQueueLists {
		c.image, c.lists = image, map[viewer][]routing.Name{}
	}
	c.lists[key] = names
	return names
}
