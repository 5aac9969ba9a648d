package management

import (
	"cmp"
	"slices"
	"sync"

	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

// maxQueueLists bounds the lists that queueLists keeps.
const maxQueueLists = 8

// queueLists keeps the sorted names of the queues that recent callers see, and updates them by the changes
// of the metadata. So a page of the list costs as much as its rows.
type queueLists struct {
	mu    sync.Mutex // guards lists
	lists map[viewer]queueList
}

// queueList is immutable.
type queueList struct {
	image *metadata.Image
	names []routing.Name
}

// viewer has all that decides which queues of an image a request sees.
type viewer struct {
	rights    any // see access.Rights.Key
	vhost     string
	allVHosts bool
}

// visibleNames returns the names of visibleQueues. The result is read-only.
func (r *request) visibleNames() []routing.Name {
	vhost, named := r.path["vhost"]
	key, c := viewer{rights: r.rights.Key(), vhost: vhost, allVHosts: !named}, &r.queueLists
	c.mu.Lock()
	list := c.lists[key]
	c.mu.Unlock()
	if list.image == r.image {
		return list.names
	}
	list = queueList{r.image, r.namesAfter(list)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.lists[key]; c.lists == nil || !known && len(c.lists) >= maxQueueLists {
		c.lists = map[viewer]queueList{}
	}
	c.lists[key] = list
	return list.names
}

// namesAfter returns the visible names, from the list of another image if little has changed since.
func (r *request) namesAfter(old queueList) (names []routing.Name) {
	var changed []string
	known := old.image != nil && metadata.SameBrokerConfigs(old.image, r.image)
	if known {
		changed, known = metadata.ChangedNames(old.image, r.image)
	}
	if !known {
		for topic := range r.image.TopicsByName() {
			if name, visible := r.visibleName(topic); visible {
				names = append(names, name)
			}
		}
		slices.SortFunc(names, compareListed)
		return names
	}
	names = slices.Clone(old.names)
	for _, topic := range changed {
		was, _ := nameOf(old.image.Routing, topic)
		if i, found := slices.BinarySearchFunc(names, was, compareListed); found && names[i].Topic() == topic {
			names = slices.Delete(names, i, i+1)
		}
		if name, visible := r.visibleName(topic); visible && r.image.Topic(topic) != nil {
			i, _ := slices.BinarySearchFunc(names, name, compareListed)
			names = slices.Insert(names, i, name)
		}
	}
	return names
}

// compareListed tells apart two topics with the same name in AMQP. Only one of them has its host's hash.
func compareListed(a, b routing.Name) int {
	if order := compareNames(a, b); order != 0 {
		return order
	}
	return cmp.Compare(a.Topic(), b.Topic())
}
