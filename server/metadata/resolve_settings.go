package metadata

import (
	"cmp"
	"slices"
	"time"

	"balsa/protocol/acl"
	"balsa/raft"
)

// staticValue returns the value that the settings give a broker config. ok is false if that is the default.
// For a cluster setting it is the cluster's value, unless this node declares a safer one.
func (r *Resolver) staticValue(img *Image, name string) (value string, ok bool) {
	s, shared := clusterSettings[name]
	cluster := img.Settings[raft.NoNode]
	ofRights := name == configSuperUsers || name == configAllowEveryone
	if !shared || !img.Remembers() || ofRights && !cluster.enforcesACLs() {
		value, ok = r.static[name]
		return value, ok
	}
	standard := settingDefault[name]
	if value, ok = cluster[name]; !ok {
		value = standard
	}
	if own, declared := r.declared[name]; declared && own != value && s.safer != nil && s.safer(own, value) {
		value = own
	}
	return value, value != standard
}

// brokerValue returns the value of a broker config at a node. ok is false if that is the default.
func (r *Resolver) brokerValue(img *Image, node raft.NodeID, name string) (value string, ok bool) {
	for _, id := range [...]raft.NodeID{node, raft.NoNode} {
		if value, ok = img.BrokerConfigs[id][name]; ok {
			return value, true
		}
	}
	return r.staticValue(img, name)
}

// topicDefault returns the value of a broker config that is the default of a topic config. If a dynamic config
// of one broker sets it, the safest value of all brokers counts. Otherwise records would be deleted or not
// depending on which broker leads.
func (r *Resolver) topicDefault(img *Image, name string) (value string, ok bool) {
	value, ok = r.brokerValue(img, r.node, name)
	perBroker := false
	for id, configs := range img.BrokerConfigs {
		_, set := configs[name]
		perBroker = perBroker || set && id != raft.NoNode
	}
	if !perBroker || clusterSettings[name].safer == nil {
		return value, ok
	}
	var values []string
	for id := range img.Brokers {
		v, set := r.brokerValue(img, id, name)
		if !set {
			v = settingDefault[name]
		}
		values = append(values, v)
	}
	switch safest, found := clusterSettings[name].safest(values); {
	case found:
		return safest, true
	case name == configCleanupPolicy && len(values) > 0:
		return "", true // it keeps everything
	}
	return value, ok
}

// setting returns the value of a cluster setting that is no dynamic config.
func (r *Resolver) setting(img *Image, key string) string {
	if value, ok := r.staticValue(img, key); ok {
		return value
	}
	return settingDefault[key]
}

func (r *Resolver) duration(img *Image, key string) time.Duration {
	return milliseconds(mustNumber(key, r.setting(img, key)))
}

// AutoCreates reports whether a topic is created when a client first uses it.
func (r *Resolver) AutoCreates(img *Image) bool { return isTrue(r.setting(img, configAutoCreate)) }

func (r *Resolver) deletesTopics(img *Image) bool { return isTrue(r.setting(img, configDeleteTopics)) }

func (r *Resolver) numPartitions(img *Image) int {
	return int(mustNumber(configNumPartitions, r.setting(img, configNumPartitions)))
}

// DefaultReplicas returns the default replication factor in a cluster with this number of brokers.
func (r *Resolver) DefaultReplicas(img *Image, brokers int) int {
	if n := mustNumber(configReplication, r.setting(img, configReplication)); n > 0 {
		return int(n)
	}
	return min(3, brokers)
}

// DefaultRetention returns how long a topic without configs keeps its records by the settings, or by a dynamic
// config that keeps more. It is negative if they stay for ever.
func (r *Resolver) DefaultRetention(img *Image) time.Duration {
	c, static := r.TopicConfig(img, &Topic{}), r.duration(img, "log.retention.ms")
	if !c.CleanupDelete || c.RetentionMs < 0 || static < 0 {
		return -1
	}
	return max(static, milliseconds(c.RetentionMs))
}

// Agreed returns the image in which all nodes have declared the settings of this one.
func (r *Resolver) Agreed(img *Image) *Image {
	agreed := vote{nodes: []Settings{r.declared}}.settle(img.Settings[raft.NoNode])
	return img.Apply(img.Version, []Record{settingsSet{raft.NoNode, agreed}})
}

// OffsetsRetention returns how long the offsets of an empty group are kept.
func (r *Resolver) OffsetsRetention(img *Image) time.Duration {
	return time.Duration(mustNumber(configOffsetRetention, r.setting(img, configOffsetRetention))) * time.Minute
}

// TransactionalIDExpiry returns the time without use after which a transactional id is forgotten.
func (r *Resolver) TransactionalIDExpiry(img *Image) time.Duration {
	return r.duration(img, configTransactionalID)
}

// BackupRetention returns how far back a restore can go.
func (r *Resolver) BackupRetention(img *Image) time.Duration {
	return r.duration(img, settingBackupRetention)
}

// ArchiveDeleteDelay returns how long an archive without a backup keeps the segments of a deleted topic.
func (r *Resolver) ArchiveDeleteDelay(img *Image) time.Duration {
	return r.duration(img, settingDeleteDelay)
}

// AllowsEveryone reports whether everybody may use a name for which there is no ACL, at this node. A node
// that turns that off does not wait for the others.
func (r *Resolver) AllowsEveryone(img *Image) bool {
	own, declared := r.declared[configAllowEveryone]
	return (!declared || isTrue(own)) && r.ClusterAllowsEveryone(img)
}

// ClusterAllowsEveryone is AllowsEveryone for the cluster. It takes all nodes to change that.
func (r *Resolver) ClusterAllowsEveryone(img *Image) bool {
	return isTrue(r.setting(img, configAllowEveryone))
}

// SuperUsers returns the users who may do everything at this node. A node that names some leaves out
// the cluster's others, so that a removal does not wait for the last node. Clients without a login are
// super users only at a node that names them.
func (r *Resolver) SuperUsers(img *Image) []string {
	own, declared := r.declared[configSuperUsers]
	named := splitUsers(own)
	return slices.DeleteFunc(splitUsers(r.setting(img, configSuperUsers)), func(user string) bool {
		return !slices.Contains(named, user) && (declared || user == acl.Anonymous.String())
	})
}

// Overruled is a cluster setting that a node declares, and whose value in the cluster is another.
type Overruled struct {
	Setting      string // as in the configuration
	Own, Cluster string
	// Others are the nodes that do not declare the same value.
	Others []raft.NodeID
}

// Overruled returns the settings of this node that are not in effect, because other nodes lack them.
func (r *Resolver) Overruled(img *Image) (all []Overruled) {
	own, cluster := img.Settings[r.node], img.Settings[raft.NoNode]
	for _, key := range sortedKeys(own) {
		o := Overruled{Setting: cmp.Or(clusterSettings[key].name, key), Own: own[key], Cluster: cluster[key]}
		if _, plain := clusterSettings[key]; plain {
			o.Cluster = r.setting(img, key)
		} else if o.Cluster == "" || key == SettingLogin && cluster[SettingSecure] != "" {
			continue // a protection holds at this node already, and secure includes the login
		}
		for _, b := range img.SortedBrokers() {
			if value, declared := img.Settings[b.ID][key]; !declared || value != o.Own {
				o.Others = append(o.Others, b.ID)
			}
		}
		if o.Own != o.Cluster && len(o.Others) > 0 {
			all = append(all, o)
		}
	}
	return all
}
