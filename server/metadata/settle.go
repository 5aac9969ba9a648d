package metadata

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
)

// enforcesACLs reports whether the settings of a cluster turn ACLs on.
func (s Settings) enforcesACLs() bool { return s[SettingSecure] != "" || s[SettingAuthorize] != "" }

// SaysOff reports whether a protection is turned off explicitly.
func (s Settings) SaysOff(key string) bool {
	value, said := s[key]
	return said && value == ""
}

// FitTo removes a default replication factor that a cluster with this number of nodes cannot give.
func (s Settings) FitTo(nodes int) {
	if value, ok := s[configReplication]; ok && mustNumber(configReplication, value) > int64(nodes) {
		delete(s, configReplication)
	}
}

// declare returns the records that store what some nodes declare, and the cluster settings that follow.
func (d *Decider) declare(img *Image, declared map[raft.NodeID]Settings) (records []Record) {
	for _, id := range slices.Sorted(maps.Keys(declared)) {
		if !maps.Equal(img.Settings[id], declared[id]) {
			records = append(records, settingsSet{id, declared[id]})
		}
	}
	v := vote{nodes: slices.Collect(maps.Values(declared)), first: !img.Remembers()}
	// A cluster with topics is not being founded, although a new peer or a restored node has not registered.
	isNew := img.TopicCount() == 0 || img.TopicCount() == 1 && img.TopicByID(CoordinatorTopic) != nil
	for _, id := range d.knownBrokers(img) {
		_, registered := img.Brokers[id]
		_, changes := declared[id]
		if registered && !changes {
			v.nodes = append(v.nodes, img.Settings[id])
		}
		v.first, v.awaited = v.first || !registered && isNew, v.awaited || !registered && !changes
	}
	next := v.settle(img.Settings[raft.NoNode])
	if !img.Remembers() {
		next.noteOpen(img)
	}
	if !maps.Equal(img.Settings[raft.NoNode], next) {
		records = append(records, settingsSet{raft.NoNode, next})
	}
	return records
}

// vote has what the nodes of a cluster declare.
type vote struct {
	nodes   []Settings
	awaited bool // some founder has not registered yet
	first   bool // the cluster is being founded or upgraded
}

// settle returns the settings that follow the current ones. A node that does not declare a setting stands
// for its current value, and the safest value wins. So one node can keep more, but it takes all nodes to
// delete or open more. If no value is the safest, the setting stays.
func (v vote) settle(current Settings) Settings {
	next := Settings{}
	maps.Copy(next, current)
	for _, declared := range v.nodes {
		for key := range declared {
			if value, changes := v.decide(key, current); changes {
				next[key] = value
			}
		}
	}
	if next.enforcesACLs() && !current.enforcesACLs() {
		next.adoptRights(v.nodes)
	}
	return next
}

func (v vote) decide(key string, current Settings) (value string, changes bool) {
	before, wasSet := current[key]
	if !wasSet {
		before = settingDefault[key]
	}
	var values []string
	for _, declared := range v.nodes {
		if value, ok := declared[key]; ok {
			values = append(values, value)
		}
	}
	// At first the default is nobody's choice. A node that lacks a setting then holds it back only if that
	// matters for safety. Otherwise the first topics would be created with the wrong defaults.
	s, plain := clusterSettings[key]
	harmless := plain && s.safer == nil && key != configSuperUsers && key != configAllowEveryone
	silent := (v.awaited || len(values) < len(v.nodes)) && (!v.first || !harmless)
	if silent {
		values = append(values, before)
	}
	value, ok := s.safest(values)
	if !ok && key == configCleanupPolicy && !wasSet {
		return "", true // it keeps everything, until the nodes agree
	}
	return value, ok && (value != before || !silent)
}

// adoptRights sets the super users and the answer for names without ACLs, when the last node has turned
// ACLs on. Until then each node has followed its own settings. Most nodes decide, so that the slip of one
// neither gives a right nor locks the administrator out.
func (s Settings) adoptRights(nodes []Settings) {
	named, allowing := map[string]int{}, 0
	for _, declared := range nodes {
		own := splitUsers(declared[configSuperUsers])
		if len(own) == 0 && declared[SettingSecure] != "" {
			own = []string{firstSuperUser}
		}
		for _, user := range own {
			named[user]++
		}
		if isTrue(declared[configAllowEveryone]) {
			allowing++
		}
	}
	maps.DeleteFunc(named, func(_ string, n int) bool { return 2*n <= len(nodes) })
	s[configSuperUsers] = joinUsers(slices.Collect(maps.Keys(named)))
	s[configAllowEveryone] = strconv.FormatBool(2*allowing > len(nodes))
}

// settleWithout returns the records for the settings that take effect when a node is removed. It refuses if a
// single node is left to decide, because its setting may be a slip that the other node has held back.
func (d *Decider) settleWithout(img *Image, id raft.NodeID) ([]Record, *failure) {
	if !img.Remembers() {
		return nil, nil
	}
	var records []Record
	if len(img.Settings[id]) > 0 {
		records = append(records, settingsSet{node: id})
	}
	after := img.Apply(img.Version, []Record{BrokerUnregistered{id}})
	if left := d.knownBrokers(after); len(left) == 1 {
		last := Resolver{node: left[0]}
		if held := last.Overruled(img); len(held) > 0 {
			o := held[0]
			return nil, failf(kerr.PolicyViolation, "Without broker %d, the setting %s of broker %d would replace "+
				"%q by %q. Start broker %[3]d without that setting first.", id, o.Setting, left[0], o.Cluster, o.Own)
		}
	}
	return append(records, d.declare(after, nil)...), nil
}

// noteOpen stores that a cluster without users or ACLs has been open. With some, it may have lost a setting
// in the very start that upgraded it. That stays undecided, and package protection asks the operator.
func (s Settings) noteOpen(img *Image) {
	for key, unused := range map[string]bool{SettingLogin: len(img.SCRAM) == 0, SettingAuthorize: img.ACLs.Len() == 0} {
		if _, decided := s[key]; !decided && unused {
			s[key] = ""
		}
	}
}
