package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// GroupType is the protocol by which the members of a group get their partitions.
type GroupType string

// The types of groups.
const (
	ClassicGroup  GroupType = "classic"
	ConsumerGroup GroupType = "consumer" // KIP-848
	ShareGroup    GroupType = "share"    // KIP-932
	StreamsGroup  GroupType = "streams"  // KIP-1071
)

// States of groups.
const (
	EmptyGroup = "Empty"
	deadGroup  = "Dead" // older brokers of Kafka describe a missing group like this
)

// Group is a group of any type. A list has only Name, Type and State; Measure adds the rest.
type Group struct {
	Name     string
	Type     GroupType
	State    string
	Assignor string
	Members  []Member   // static members first, then by id
	Progress []Progress // by topic and partition
	Err      error      // the reason why Members or Progress are missing
}

// NoGroupError means that a group does not exist.
type NoGroupError struct {
	Group    string
	Existing []string // the groups that the client may see
}

func (e *NoGroupError) Error() string { return "group " + e.Group + " does not exist" }

// ForeignGroupError means that a group has a type that this package does not know.
type ForeignGroupError struct {
	Group string
	Type  GroupType
}

func (e *ForeignGroupError) Error() string {
	return fmt.Sprintf("group %s is of the %s protocol, which this command does not know", e.Group, e.Type)
}

// Groups lists the groups, sorted by name. With an error it returns the groups of the brokers that
// have answered.
func (c *Cluster) Groups(ctx context.Context) ([]Group, error) {
	return c.listGroups(ctx, kmsg.NewPtrListGroupsRequest())
}

// GroupsAround lists at least the groups that read a topic, in no order. It leaves out the share groups of
// other topics, because each queue has one. The brokers must be balsa's.
func (c *Cluster) GroupsAround(ctx context.Context, topic string) ([]Group, error) {
	sharing, others := kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrListGroupsRequest()
	sharing.TypesFilter = []string{string(ShareGroup)}
	sharing.UnknownTags.Set(tagged.Readers, []byte(topic))
	others.TypesFilter = []string{string(ClassicGroup), string(ConsumerGroup), string(StreamsGroup)}
	groups, err := c.listGroups(ctx, sharing)
	if err != nil {
		return nil, err
	}
	more, err := c.listGroups(ctx, others)
	return append(groups, more...), err
}

func (c *Cluster) listGroups(ctx context.Context, req *kmsg.ListGroupsRequest) ([]Group, error) {
	resp, err := kafkaerr.ListGroups(ctx, c.Client, req)
	if resp == nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	var groups []Group
	for _, g := range resp.Groups {
		kind := cmp.Or(GroupType(strings.ToLower(g.GroupType)), ClassicGroup)
		if protocol := GroupType(g.ProtocolType); protocol == ShareGroup || protocol == StreamsGroup {
			kind = protocol
		}
		groups = append(groups, Group{Name: g.Group, Type: kind, State: g.GroupState})
	}
	slices.SortFunc(groups, func(a, b Group) int { return strings.Compare(a.Name, b.Name) })
	if err != nil {
		return groups, fmt.Errorf("list the groups: %w", err)
	}
	return groups, nil
}

// Group returns a group with its members and its progress. Errors: *NoGroupError,
// *ForeignGroupError.
func (c *Cluster) Group(ctx context.Context, name string) (g *Group, err error) {
	err = c.retry(ctx, name, func() error {
		g, err = c.readGroup(ctx, name)
		return err
	})
	return g, err
}

func (c *Cluster) readGroup(ctx context.Context, name string) (*Group, error) {
	g, err := c.findGroup(ctx, name)
	if err != nil {
		return nil, err
	}
	topics, err := c.topicsOfGroup(ctx, g)
	if err != nil {
		return nil, err
	}
	if err := c.addProgress(ctx, []*Group{g}, topics); err != nil {
		return nil, err
	}
	return g, g.Err
}

// findGroup tries one type after the other, because that needs only the group's coordinator. The
// list of groups needs all brokers, so it comes last.
func (c *Cluster) findGroup(ctx context.Context, name string) (*Group, error) {
	refused := map[GroupType]error{}
	for _, kind := range []GroupType{ClassicGroup, ConsumerGroup, ShareGroup, StreamsGroup} {
		g := &Group{Name: name, Type: kind}
		c.describe(ctx, kind, []*Group{g})
		switch {
		case g.State == deadGroup || errors.Is(g.Err, kerr.GroupIDNotFound):
		case g.Err == nil:
			return g, nil
		case kind == ClassicGroup || kafkaerr.CoordinatorUnavailable(g.Err) || ctx.Err() != nil:
			return nil, fmt.Errorf("describe group %s: %w", name, g.Err)
		default: // the brokers may not know this type
			refused[kind] = fmt.Errorf("describe %s group %s: %w", kind, name, g.Err)
		}
	}
	missing := &NoGroupError{Group: name}
	listed, _ := c.Groups(ctx) // it may be incomplete, but the coordinator has denied each known type
	for _, g := range listed {
		if g.Name == name {
			return nil, cmp.Or[error](refused[g.Type], &ForeignGroupError{name, g.Type})
		}
		missing.Existing = append(missing.Existing, g.Name)
	}
	return nil, missing
}

// Coordinator returns the node that coordinates a group.
func (c *Cluster) Coordinator(ctx context.Context, group string) (node int32, err error) {
	err = c.retry(ctx, group, func() error {
		node, err = c.findCoordinator(ctx, group)
		return err
	})
	return node, err
}

func (c *Cluster) findCoordinator(ctx context.Context, group string) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return 0, fmt.Errorf("find the coordinator of group %s: %w", group, err)
	}
	if len(resp.Coordinators) == 0 { // before version 4
		return resp.NodeID, kerr.ErrorForCode(resp.ErrorCode)
	}
	return resp.Coordinators[0].NodeID, kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
}

func namesOf(groups []*Group) []string {
	names := make([]string, len(groups))
	for i, g := range groups {
		names[i] = g.Name
	}
	return names
}
