package status

import (
	"cmp"
	"fmt"
	"time"

	"balsa/server/monitor/observe"
	"balsa/server/partition"
	"balsa/server/stats/history"
)

// LedPartitions implements history.Config.Partitions.
func LedPartitions(m *partition.Manager) []history.Partition {
	var led []history.Partition
	for p := range observe.Led(m) {
		l := p.Leadership()
		if !p.Leads() {
			continue
		}
		start, end, _ := p.Offsets()
		one := history.Partition{
			TopicPartition: p.TopicPartition(), Name: p.Topic, Epoch: int32(l.Epoch),
			Start: int64(start), End: int64(end), Progress: p.Progress,
		}
		for _, d := range p.Depths(time.Time{}) {
			one.Depths = append(one.Depths, history.Depth{
				Group: d.Group, Waiting: d.Waiting, InFlight: d.InFlight, Delayed: d.Delayed, Finished: d.Finished,
				Epoch: uint32(d.Epoch.Term<<20 + d.Epoch.Number),
			})
		}
		if p.Leadership() == l { // otherwise Depths may be empty although there are groups
			led = append(led, one)
		}
	}
	return led
}

// Workers implements history.Config.Sessions: it returns the share consumers and the AMQP consumers of some
// groups on this node.
func (n *Node) Workers(groups map[string]bool) []history.Visit {
	image, all := n.image(), n.config.Requests.Workers(groups)
	for _, c := range n.config.AMQP.Connections() {
		for i, consumer := range c.Consumers {
			if t := image.Topic(consumer.Topic); t != nil && groups[t.Name] {
				all = append(all, history.Visit{
					Group: t.Name, Topic: t.ID, Member: fmt.Sprint(n.id, "/", c.Address, "/", i),
					Client: cmp.Or(c.Name, c.Product, c.Caller.ClientID), Host: c.Caller.Host,
				})
			}
		}
	}
	return all
}
