package operator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol"
)

// Limits of a healthy node. The alerts in deploy/monitoring have the same limits for disks.
const (
	maxSyncTime = 500 * time.Millisecond
	minDiskTime = 2 * human.Day
	maxInUse    = 0.9 // of file descriptors and connections
)

// Report is the report of a node about itself. Each method judges one part of it.
type Report struct {
	ID int32
	*protocol.Health
}

func (r Report) findings(archive *Archive) []Finding {
	return slices.Concat(r.LinkFindings(), r.SpaceFindings(archive), r.SyncFindings(), r.DescriptorFindings(),
		r.CertificateFindings(), r.LimitFindings(), r.KeptLogFindings(), r.UnsyncedFindings(), r.UnguardedFindings(),
		r.OverruledFindings())
}

// LinkFindings finds a cut between this node and one other.
func (r Report) LinkFindings() []Finding {
	if r.Unheard == nil {
		return nil
	}
	return []Finding{faultf(UnlinkedRemedy, "node %d does not hear node %d, although other nodes do", r.ID, *r.Unheard)}
}

// SpaceFindings warns of a disk that will soon be full. archive may be nil.
func (r Report) SpaceFindings(archive *Archive) []Finding {
	if r.DiskFullIn <= 0 || r.DiskFullIn >= minDiskTime {
		return nil
	}
	return []Finding{warningf(spaceRemedy(archive),
		"the disk of node %d will be full in %s, if it goes on like this", r.ID, human.Roughly(r.DiskFullIn))}
}

// SyncFindings warns of a slow disk.
func (r Report) SyncFindings() []Finding {
	if r.Sync <= maxSyncTime {
		return nil
	}
	return []Finding{warningf("find out what else uses that disk: `iostat -x 5`",
		"the disk of node %d is slow: an fsync takes up to %s", r.ID, r.Sync)}
}

// DescriptorFindings finds a node that will soon refuse connections, or cannot open files.
func (r Report) DescriptorFindings() (found []Finding) {
	if float64(r.OpenFiles) > maxInUse*float64(r.MaxOpenFiles) {
		const remedy = "raise the limit: `LimitNOFILE=1048576` in its systemd unit, or `ulimit -n 1048576`"
		found = append(found, faultf(remedy,
			"node %d uses %d of %d file descriptors", r.ID, r.OpenFiles, r.MaxOpenFiles))
	}
	if float64(r.Connections) > maxInUse*float64(r.MaxConnections) {
		const remedy = "close connections of clients, " +
			"or raise max-connections and the limit of file descriptors (`ulimit -n`)"
		found = append(found, faultf(remedy,
			"node %d has %d of %d connections, and refuses more", r.ID, r.Connections, r.MaxConnections))
	}
	return found
}

// CertificateFindings finds certificates that have expired or soon will, by the clock of the node.
func (r Report) CertificateFindings() (found []Finding) {
	const remedy = "replace the file; the node reads it without a restart"
	for _, c := range orEmpty(r.TLS).Certificates {
		switch left := c.NotAfter.Sub(r.Now).Round(time.Second); {
		case r.Now.After(c.NotAfter):
			found = append(found, faultf(remedy, "the certificate %s of node %d expired %s ago: new connections fail",
				c.File, r.ID, human.Roughly(-left)))
		case r.Now.After(c.RenewBy):
			found = append(found, warningf(remedy, "the certificate %s of node %d expires in %s",
				c.File, r.ID, human.Roughly(left)))
		}
	}
	return found
}

// LimitFindings names the limits at which the node has refused requests lately.
func (r Report) LimitFindings() (found []Finding) {
	for _, l := range orEmpty(r.Limits).Reached {
		whose := ""
		if l.User != "" {
			whose = " for " + l.User
		}
		ago := human.Roughly(max(r.Now.Sub(l.Last).Round(time.Second), time.Second))
		found = append(found, warningf(l.Reason, "node %d has reached the limit on %s%s: %s, the last %s ago",
			r.ID, l.Name, whose, human.Plural(l.Refused, "refusal"), ago))
	}
	return found
}

// KeptLogFindings names the logs that the metadata does not explain.
func (r Report) KeptLogFindings() []Finding {
	const remedy = "if topics are missing, stop the node and put its latest `metadata` folder back; " +
		"if nobody needs these records, delete the folders while the node runs"
	if r.Kept == nil {
		return nil
	}
	dirs := strings.Join(r.Kept.Largest, ", ")
	if more := r.Kept.Count - len(r.Kept.Largest); more > 0 {
		dirs += fmt.Sprintf(", and %d more that its log names", more)
	}
	return []Finding{warningf(remedy, "node %d keeps %s (%s) that its metadata does not explain: %s",
		r.ID, human.Plural(int64(r.Kept.Count), "log"), human.Bytes(r.Kept.Bytes), dirs)}
}

// UnsyncedFindings names the topics that acknowledge records before an fsync.
func (r Report) UnsyncedFindings() []Finding {
	if r.Unsynced == "" {
		return nil
	}
	return []Finding{warningf("if that is not intended, `balsa topic alter TOPIC --config flush.messages=1`; "+
		"unlike in Kafka, a higher value removes fsyncs",
		"a power cut can lose acknowledged records, because flush.messages is above 1: %s", r.Unsynced)}
}

// UnguardedFindings warns of a node that has security in its data, but does not enforce it.
func (r Report) UnguardedFindings() []Finding {
	if r.Unguarded == (protocol.Unguarded{}) {
		return nil
	}
	var signs []string
	remedy := "start it with `balsa server --secure`, see docs/security.md"
	if n := r.Unguarded.ACLs; n > 0 {
		signs = append(signs, "it ignores "+human.Plural(int64(n), "ACL"))
	}
	if n := r.Unguarded.Users; n > 0 {
		signs = append(signs, "it has "+human.Plural(int64(n), "user")+" but asks for no login")
	}
	return []Finding{warningf(remedy, "node %d lets every client do everything: %s", r.ID, strings.Join(signs, "; "))}
}

// OverruledFindings warns of the settings of a node that other nodes keep from taking effect.
func (r Report) OverruledFindings() (found []Finding) {
	for _, o := range r.Overruled {
		found = append(found, warningf("if the new value is intended, give it to all nodes; otherwise correct it",
			"node %d sets %s to %s, but the cluster keeps %s, because node %s does not set that",
			r.ID, o.Setting, cmp.Or(o.Own, "off"), cmp.Or(o.Cluster, "off"), nodeList(o.Others, ", ")))
	}
	return found
}

// Releases has the nodes that run each release.
type Releases map[string][]int32

// Add notes the release of a node.
func (r Releases) Add(release string, node int32) { r[release] = append(r[release], node) }

// Findings warns of an upgrade that has not ended. All releases serve clients.
func (r Releases) Findings() []Finding {
	if len(r) < 2 {
		return nil
	}
	var runs []string
	for _, release := range slices.Sorted(maps.Keys(r)) {
		ids := nodeList(slices.Sorted(slices.Values(r[release])), ",")
		runs = append(runs, release+" on node "+ids)
	}
	const remedy = "finish the upgrade: install the latest of them on all nodes"
	return []Finding{warningf(remedy, "%s", strings.Join(runs, ", "))}
}

func nodeList(ids []int32, separator string) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", separator)
}
