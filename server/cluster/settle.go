package cluster

import (
	"maps"
	"slices"

	"balsa/raft"
)

// remembers reports whether the metadata has the cluster settings. Until then each node follows its own.
func (img *Image) remembers() bool { return img.Feature(FeatureRelease) >= ReleaseLevel }

// enforcesACLs reports whether the settings of a cluster turn ACLs on.
func (s Settings) enforcesACLs() bool { return s[SettingSecure] != "" || s[SettingAuthorize] != "" }

// declare returns the records that store what some nodes declare, and the cluster settings that follow.
func (d *Decider) declare(img *Image, declared map[raft.NodeID]Settings) (records []Record) {
	known := d.knownBrokers(img)
	for _, id := range slices.Sorted(maps.Keys(declared)) {
		if !maps.Equal(img.Settings[id], declared[id]) {
			records = append(records, settingsSet{id, declared[id]})
		}
		if !slices.Contains(known, id) {
			known = append(known, id)
		}
	}
	var nodes []Settings
	for _, id := range known {
		if settings, changes := declared[id]; changes {
			nodes = append(nodes, settings)
		} else if _, registered := img.Brokers[id]; registered {
			nodes = append(nodes, img.Settings[id])
		}
	}
	next := settle(img.Settings[raft.NoNode], nodes, len(nodes) < len(known))
	if !img.remembers() {
		next.noteOpen(img)
	}
	if !maps.Equal(img.Settings[raft.NoNode], next) {
		records = append(records, settingsSet{raft.NoNode, next})
	}
	return records
}

// settle returns the settings of a cluster whose nodes declare these. A node that does not declare a
// setting stands for its current value, and the safest value wins. So one node can keep more, but it takes
// all nodes to delete or open more. If no value is the safest, the setting stays.
//
// awaited says that some founder has not registered yet. It declares nothing, but it holds back only the
// settings that matter for safety. Otherwise the first topics would be created with the wrong defaults.
func settle(current Settings, nodes []Settings, awaited bool) Settings {
	keys := map[string]bool{}
	for _, declared := range nodes {
		for key := range declared {
			keys[key] = true
		}
	}
	next := Settings{}
	maps.Copy(next, current)
	for key := range keys {
		before, wasSet := current[key]
		if !wasSet {
			before = settingDefault[key]
		}
		values, silent := make([]string, len(nodes)), false
		for i, declared := range nodes {
			var ok bool
			if values[i], ok = declared[key]; !ok {
				values[i], silent = before, true
			}
		}
		s, plain := clusterSettings[key]
		if harmless := plain && s.safer == nil && key != configSuperUsers; awaited && !harmless {
			values, silent = append(values, before), true
		}
		if value, ok := s.safest(values); ok && (value != before || !silent) {
			next[key] = value
		}
	}
	if next.enforcesACLs() && !current.enforcesACLs() {
		next.adoptRights(nodes)
	}
	return next
}

// adoptRights sets the super users and the answer for names without ACLs, when the last node has turned
// ACLs on. Until then each node has followed its own settings, so the union takes no right away.
func (s Settings) adoptRights(nodes []Settings) {
	var users []string
	s[configAllowEveryone] = "false"
	for _, declared := range nodes {
		own := splitUsers(declared[configSuperUsers])
		if len(own) == 0 && declared[SettingSecure] != "" {
			own = []string{firstSuperUser}
		}
		if users = append(users, own...); isTrue(declared[configAllowEveryone]) {
			s[configAllowEveryone] = "true"
		}
	}
	s[configSuperUsers] = joinUsers(users)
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
