package group

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// describeNotFound is the first version in which a missing group is an error (KIP-1043).
	describeNotFound = 6
	// classicType is the type of classic groups in ListGroups.
	classicType = "classic"
)

// authorizedOperations is the set of all operations on groups: read, delete, describe, describe
// configs, alter configs. Each is a bit, numbered as in Kafka's protocol. There is no authorizer,
// so every client may do all.
const authorizedOperations = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11

// describe answers DescribeGroups for one group, req.Groups[0].
func (l *Leader) describe(req *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	d := kmsg.NewDescribeGroupsResponseGroup()
	d.Group = req.Groups[0]
	g := l.findClassic(d.Group)
	switch {
	case g != nil:
		g.describe(&d)
	case req.Version >= describeNotFound:
		d.State = stateDead
		d.ErrorCode = kerr.GroupIDNotFound.Code
		d.ErrorMessage = kmsg.StringPtr(fmt.Sprintf("Group %s not found.", d.Group))
		if l.exists(d.Group) {
			d.ErrorMessage = kmsg.StringPtr(fmt.Sprintf("Group %s is not a classic group.", d.Group))
		}
	default:
		d.State = stateDead
	}
	if req.IncludeAuthorizedOperations && d.ErrorCode == 0 {
		d.AuthorizedOperations = authorizedOperations
	}
	resp.Groups = append(resp.Groups, d)
	return resp
}

func (g *classicGroup) describe(d *kmsg.DescribeGroupsResponseGroup) {
	d.State = g.state.String()
	d.ProtocolType = g.protocolType
	if g.state == stateStable {
		d.Protocol = g.protocol
	}
	for _, m := range g.members {
		dm := kmsg.NewDescribeGroupsResponseGroupMember()
		dm.MemberID = m.id
		dm.InstanceID = m.instanceID
		dm.ClientID = m.client.ID
		dm.ClientHost = m.client.Host
		dm.MemberAssignment = m.assignment
		if g.state == stateStable {
			dm.ProtocolMetadata = m.subscription(g.protocol)
		}
		d.Members = append(d.Members, dm)
	}
}

// list answers ListGroups with the groups of this shard.
func (l *Leader) list(req *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	resp := kmsg.NewPtrListGroupsResponse()
	filter := NewFilter(req)
	add := func(id, protocolType, state, groupType string) {
		g := kmsg.NewListGroupsResponseGroup()
		g.Group, g.ProtocolType, g.GroupState, g.GroupType = id, protocolType, state, groupType
		if filter.Passes(&g) {
			resp.Groups = append(resp.Groups, g)
		}
	}
	if readers, narrowed := l.askedReaders(req); narrowed {
		for id, g := range sorted(readers) {
			add(id, shareProtocolType, g.stateName(), shareType)
		}
		return resp
	}
	for id, g := range sorted(l.consumers) {
		add(id, consumerProtocolType, g.stateName(), consumerType)
	}
	if len(filter.types) == 0 || filter.types[shareType] {
		for id, g := range sorted(l.shares) {
			add(id, shareProtocolType, g.stateName(), shareType)
		}
	}
	for id, g := range sorted(l.streams) {
		add(id, streamsProtocolType, g.stateName(), streamsType)
	}
	for id, g := range sorted(l.classics) {
		add(id, g.protocolType, g.state.String(), classicType)
	}
	others := map[string]*stored{}
	for id, s := range l.state.groups {
		if l.shares[id] == nil && l.classics[id] == nil && l.consumers[id] == nil && l.streams[id] == nil &&
			l.deleting[id] == 0 {
			others[id] = s
		}
	}
	for id, s := range sorted(others) {
		protocolType := ""
		if s.membership != nil {
			protocolType = s.membership.ProtocolType
		}
		add(id, protocolType, stateEmpty.String(), classicType)
	}
	return resp
}

// Filter selects groups for a ListGroups request. Case does not matter.
type Filter struct{ states, types map[string]bool } // in lower case; an empty filter selects all

// NewFilter returns the filter of a request.
func NewFilter(req *kmsg.ListGroupsRequest) Filter {
	set := func(wanted []string) map[string]bool {
		values := make(map[string]bool)
		for _, value := range wanted {
			values[strings.ToLower(value)] = true
		}
		return values
	}
	return Filter{set(req.StatesFilter), set(req.TypesFilter)}
}

// Passes reports whether the filter selects a group.
func (f *Filter) Passes(g *kmsg.ListGroupsResponseGroup) bool {
	return (len(f.states) == 0 || f.states[strings.ToLower(g.GroupState)]) &&
		(len(f.types) == 0 || f.types[strings.ToLower(g.GroupType)])
}
