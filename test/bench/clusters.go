package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"balsa/test/bench/measure"
)

// clusterOf returns the name of the cluster that serves a peer, and the config of the peer's
// topics. Peers that differ only in this config share a cluster.
func clusterOf(peer string) (cluster string, config map[string]*string) {
	kind, _, _ := strings.Cut(peer, "@")
	kind = strings.TrimSuffix(kind, "-tls")
	plain, config := topicConfig(kind)
	return plain + peer[len(kind):], config
}

// sharing returns the peers of a cluster. The peer without a topic config comes first.
func (s *settings) sharing(cluster string) (peers []string) {
	for _, name := range s.peers {
		if name == cluster {
			peers = slices.Insert(peers, 0, name)
		} else if its, _ := clusterOf(name); its == cluster {
			peers = append(peers, name)
		}
	}
	return peers
}

// firstPeers returns one peer for each cluster: the first of sharing.
func (s *settings) firstPeers() (peers []string) {
	for _, name := range s.peers {
		cluster, _ := clusterOf(name)
		if first := s.sharing(cluster)[0]; !slices.Contains(peers, first) {
			peers = append(peers, first)
		}
	}
	return peers
}

// startCluster starts a fresh cluster for a peer.
func (c *comparison) startCluster(ctx context.Context, peer string) error {
	cluster, _ := clusterOf(peer)
	fmt.Fprintf(os.Stderr, "start %s\n", cluster)
	p, err := c.programs.start(ctx, cluster)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	c.running[cluster] = p
	return nil
}

// serves says whether the cluster of a peer runs.
func (c *comparison) serves(peer string) bool {
	cluster, _ := clusterOf(peer)
	return c.running[cluster] != nil
}

// stopClusters stops the clusters that match. It records the nodes that have ended by themselves.
func (c *comparison) stopClusters(match func(cluster string) bool) {
	for cluster, p := range c.running {
		if match(cluster) {
			c.fail(cluster, errors.Join(p.ended(), p.stop(), removeIfLarge(p)))
			delete(c.running, cluster)
		}
	}
}

// removeIfLarge deletes the data of a stopped cluster that still has the records of a failed trial.
// Other data stays until the run ends: for minutes after many files were deleted, ext4 without a
// journal creates new ones at half its speed, and the next peer would pay for that.
func removeIfLarge(p *peer) error {
	if usedBytes(p.dir) < 2*restingBytes*int64(p.replicas) {
		return nil
	}
	return os.RemoveAll(p.dir)
}

func (c *comparison) stopAll() { c.stopClusters(func(string) bool { return true }) }

// stopBroken stops the clusters that have lost a node, and says whether there were any.
func (c *comparison) stopBroken() bool {
	before := len(c.running)
	c.stopClusters(func(cluster string) bool { return c.running[cluster].ended() != nil })
	return len(c.running) < before
}

// A cluster is at rest when its nodes need less than this during restingLooks in a row. Together
// the looks last longer than Kafka's delay before it removes a deleted topic.
const (
	restingCores = 0.25
	restingBytes = 512 << 20 // on the disk, for each node; balsa's journal alone can have 256 MiB
	restingLooks = 3
	lookTime     = 500 * time.Millisecond
)

// rest waits until all clusters have removed their deleted topics, and writes all dirty pages. So a
// measurement does not pay for the one before, and deleted topics do not fill the disk.
func (c *comparison) rest(ctx context.Context) error {
	for begun, quiet := time.Now(), 0; quiet < restingLooks; {
		c.stopBroken()
		busy, err := c.busy(ctx)
		if err != nil && !c.stopBroken() {
			return err
		}
		if quiet++; err != nil || len(busy) > 0 {
			quiet = 0
		}
		if len(busy) > 0 && time.Since(begun) > c.longestRest {
			fmt.Fprintf(os.Stderr, "  not at rest after %v: %s\n", c.longestRest, strings.Join(busy, "; "))
			c.results.restless++
			break
		}
	}
	return syncDisk(c.programs.dir)
}

// busy watches all clusters for lookTime, and describes the clusters that are not at rest.
func (c *comparison) busy(ctx context.Context) (busy []string, err error) {
	meters := map[string]*measure.Meter{}
	for cluster, p := range c.running {
		if meters[cluster], err = measure.Start(p.pids); err != nil {
			return nil, err
		}
	}
	if err := measure.Sleep(ctx, lookTime); err != nil {
		return nil, err
	}
	for _, cluster := range slices.Sorted(maps.Keys(meters)) {
		took, cost, err := meters[cluster].Stop()
		if err != nil {
			return nil, err
		}
		p := c.running[cluster]
		cores, used := cost.Server.Seconds()/took.Seconds(), usedBytes(p.dir)
		if cores >= restingCores || used >= restingBytes*int64(p.replicas) {
			busy = append(busy, fmt.Sprintf("%s needs %.2f cores and %d MiB on the disk", cluster, cores, used>>20))
		}
	}
	return busy, nil
}

// deleteTopics deletes all topics but the internal ones. A failed measurement can leave its topic
// behind, which would slow down the cluster for the rest of the run.
func (p *peer) deleteTopics(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	topics, err := p.adm.ListTopics(ctx)
	for _, topic := range topics.Names() {
		err = errors.Join(err, p.deleteTopic(ctx, topic))
	}
	return err
}
