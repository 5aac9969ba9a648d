package ownership

import (
	"context"
	"time"

	"balsa/protocol/acl"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// Use is a way in which a request makes a group hold topics.
type Use int

// The requests that can begin a hold.
const (
	Subscribe Use = iota // a member of a share group names its topics
	Reset                // the start offsets of a share group are set
	Commit               // a consumer group commits offsets
)

// Hold stores the owners of the holds that a request is about to begin. Call it before the group's
// coordinator on this node sees the request, so that no hold exists without its owner.
//
// The error is a *Refusal, or wraps the *kerr.Error that answers the request.
func (g *Registry) Hold(ctx context.Context, by owner.Owner, use Use, group string, topics []string) error {
	r := g.Rule()
	edit := &owner.Edit{By: by}
	for _, topic := range topics {
		queue := r.isQueue(topic)
		if group == "" || use == Commit && !queue || metadata.ValidateTopicName(topic) != nil {
			continue
		}
		if queue && r.accessLevel(by, topic) == noAccess {
			return refusef(read, topic, "A queue keeps its messages for its groups. To subscribe to %s needs READ on that topic.", topic)
		}
		if err := g.plan(r, edit, use, hold{group, topic}); err != nil {
			return err
		}
	}
	if len(edit.Begin)+len(edit.Take) == 0 {
		return nil
	}
	return g.store(ctx, edit.By.User, map[string]*owner.Edit{group: edit})
}

// plan adds a hold to the edit if the caller becomes its owner: if the hold is new, or if the caller
// may do more with the topic than the present owner. Two requests take no hold over, because an
// administrator sends them without thinking of it: a purge resets a group, and a receiver subscribes
// again when a topic of the queue's subscriptions has grown.
func (g *Registry) plan(r *Rule, edit *owner.Edit, use Use, h hold) error {
	key := owner.HoldOn(h.topic)
	holder, owned := r.image.Owners(h.group)[key]
	present := noAccess
	if owned {
		present = r.accessLevel(holder, h.topic)
	}
	better := r.accessLevel(edit.By, h.topic) > present
	if owned && !better && holder.User == edit.By.User && !holder.Deleted && !g.isUnused(h) {
		return nil
	}
	switch exists, err := g.config.Groups.Holds(h.group, h.topic); {
	case err != nil:
		return err
	case !exists:
		edit.Begin = append(edit.Begin, key)
	case use == Reset:
	case better && !(owned && r.isSubscription(h.group, h.topic)):
		edit.Take = append(edit.Take, key)
	default:
		g.Work(edit.By, h.group, h.topic)
	}
	return nil
}

// worker is a user who is to be stored as a worker of a hold.
type worker struct {
	hold
	user owner.Owner
}

const (
	// maxWorkers bounds the workers of a hold that may read its topic. One of them suffices.
	maxWorkers = 16
	// maxWaitingWorkers bounds the workers that wait to be stored. Others are stored when they
	// come again.
	maxWaitingWorkers = 1000
)

// Work notes that a user receives or commits records of a topic for a group. Then the hold outlasts
// the rights of its owner: a queue does not drop the messages of a group that still has workers,
// just because the person who created it has left. Work does not block.
func (g *Registry) Work(by owner.Owner, group, topic string) {
	image := g.config.Image()
	holder, owned := image.Owners(group)[owner.HoldOn(topic)]
	if !owned || holder.Super {
		return
	}
	r := g.RuleAt(image)
	known, listed := image.Owners(group)[owner.WorkerOn(topic, by.User)]
	if !listed {
		known = holder
	}
	if known.User == by.User && r.may(known, read, topic) || !r.may(by, read, topic) || r.workers(group, topic) >= maxWorkers {
		return
	}
	w := worker{hold{group, topic}, by}
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, waits := g.waiting[w]; !waits && len(g.waiting) < maxWaitingWorkers {
		g.waiting[w] = struct{}{}
		g.workers <- w // it has room for all that wait
	}
}

func (g *Registry) storeWorker(ctx context.Context, w worker) error {
	edit := &owner.Edit{By: w.user, Take: []owner.Key{owner.WorkerOn(w.topic, w.user.User)}}
	err := g.store(ctx, w.user.User, map[string]*owner.Edit{w.group: edit})
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.waiting, w)
	return err
}

const (
	// sweepInterval is the time between two sweeps. It is far longer than a coordinator needs to
	// begin a hold after its owner was stored.
	sweepInterval = 30 * time.Second
	// maxSwept bounds the holds whose owners one sweep removes.
	maxSwept = 10_000
)

// sweep removes the owners of holds that did not exist in this sweep and in the one before it. It
// looks at the groups that this node coordinates.
//
// A request that begins such a hold again stores its owner anew (isUnused). The controller then
// keeps it, because it is newer than the version that the sweep names.
func (g *Registry) sweep(ctx context.Context) error {
	image := g.config.Image()
	g.mu.Lock()
	before := g.unused // only replaced, never changed
	g.mu.Unlock()
	unused, edits, swept := map[hold]uint64{}, map[string]*owner.Edit{}, 0
	for group, owners := range image.AllOwners() {
		for key := range owners {
			if key.Kind != owner.Hold {
				continue
			}
			if exists, err := g.config.Groups.Holds(group, key.Topic); exists || err != nil {
				continue
			}
			h := hold{group, key.Topic}
			unused[h] = image.Version
			if seen, again := before[h]; again && swept < maxSwept {
				if edits[group] == nil {
					edits[group] = &owner.Edit{Seen: seen}
				}
				edits[group].Forget = append(edits[group].Forget, key)
				swept++
			}
		}
	}
	g.mu.Lock()
	g.unused = unused
	g.mu.Unlock()
	if swept == 0 {
		return nil
	}
	return g.store(ctx, acl.Anonymous, edits)
}

// isUnused says whether the next sweep may remove the owner of a hold.
func (g *Registry) isUnused(h hold) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, unused := g.unused[h]
	return unused
}
