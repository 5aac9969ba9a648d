package mirror

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// view is the metadata of a cluster. It does not change.
type view struct {
	cluster string
	brokers map[string]bool // by address
	topics  map[string]*described
}

// described is a topic in a view.
type described struct {
	cluster string   // its id
	id      [16]byte // zero if the cluster has no topic ids
	err     error
	queue   bool
	mirror  *mirroring.Topic // nil if it never was one
	leaders []leader         // by partition
}

// leader is the leader of a partition. node is -1 if there is none.
type leader struct{ node, epoch int32 }

// textID returns a topic's id as Kafka's tools print it, or "" if it has none.
func textID(id [16]byte) string {
	if id == ([16]byte{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// readView reads the metadata of the selected topics.
func readView(ctx context.Context, client *kgo.Client, selected Selection) (*view, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.UnknownTags.Set(tagged.WantIsQueue, nil)
	req.UnknownTags.Set(tagged.Mirror, nil)
	resp, err := kafkaerr.ConfirmedMetadata(ctx, client, req)
	if err != nil {
		return nil, err
	}
	if resp.ClusterID == nil || *resp.ClusterID == "" {
		return nil, errors.New("the cluster has no id")
	}
	v := &view{cluster: *resp.ClusterID, brokers: map[string]bool{}, topics: map[string]*described{}}
	for _, b := range resp.Brokers {
		v.brokers[fmt.Sprint(b.Host, ":", b.Port)] = true
	}
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.Topic != nil && !t.IsInternal && selected.Has(*t.Topic) {
			v.topics[*t.Topic] = describe(v.cluster, t)
		}
	}
	return v, nil
}

func describe(cluster string, t *kmsg.MetadataResponseTopic) *described {
	isQueue, _ := protocol.CountTag(&t.UnknownTags, tagged.IsQueue)
	d := &described{
		cluster: cluster, id: t.TopicID, err: kerr.ErrorForCode(t.ErrorCode), queue: isQueue == 1,
		mirror: mirroring.TopicOf(&t.UnknownTags), leaders: slices.Repeat([]leader{{-1, -1}}, len(t.Partitions)),
	}
	for _, p := range t.Partitions {
		if p.Partition >= 0 && int(p.Partition) < len(d.leaders) {
			d.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
		}
	}
	if d.err == nil && len(d.leaders) == 0 {
		d.err = kerr.LeaderNotAvailable
	}
	return d
}

// isMirror says whether the topic is a mirror that is not promoted. d may be nil.
func (d *described) isMirror() bool { return d != nil && d.mirror != nil && d.mirror.Promoted == 0 }

// is says whether two descriptions are of one topic. A restored cluster has the topic ids of its backup.
func (d *described) is(o *described) bool {
	return d != nil && o != nil && d.cluster == o.cluster && d.id == o.id
}

// sameAs says whether two views show one cluster. The id is not enough, because container images come
// with a fixed one.
func (v *view) sameAs(o *view) bool {
	for address := range v.brokers {
		if o.brokers[address] {
			return v.cluster == o.cluster
		}
	}
	return false
}

// Sources returns the addresses from which the selected mirrors of a target were made. Those of promoted
// topics count only if there are no others.
func Sources(ctx context.Context, target *kgo.Client, selected Selection) ([]string, error) {
	v, err := readView(ctx, target, selected)
	if err != nil {
		return nil, err
	}
	active, promoted := map[string]string{}, map[string]string{} // by cluster
	for _, name := range slices.Sorted(maps.Keys(v.topics)) {
		if t := v.topics[name].mirror; t != nil && t.Promoted == 0 {
			active[t.Cluster] = t.Address
		} else if t != nil {
			promoted[t.Cluster] = t.Address
		}
	}
	if len(active) == 0 {
		active = promoted
	}
	return slices.Compact(slices.Sorted(maps.Values(active))), nil
}
