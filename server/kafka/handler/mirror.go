package handler

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// This file answers the tagged fields of package mirroring.

// markMirrors tells a client that asks for it which of the topics were created as mirrors.
func markMirrors(img *metadata.Image, req *kmsg.MetadataRequest, topics []kmsg.MetadataResponseTopic) {
	if !protocol.HasTag(&req.UnknownTags, tagged.Mirror) {
		return
	}
	for i := range topics {
		if mt := &topics[i]; mt.ErrorCode == 0 {
			if t := mirroring.FromConfigs(img.Topic(*mt.Topic).Configs); t != nil {
				mirroring.SetTopic(&mt.UnknownTags, *t)
			}
		}
	}
}

// isMirrorWrite says whether the records of a partition are copies for a mirror.
func isMirrorWrite(rp *kmsg.ProduceRequestTopicPartition) bool {
	return protocol.HasTag(&rp.UnknownTags, tagged.MirrorWrite)
}

// startMirrorWrite proposes the copies for one partition, without waiting for the outcome.
func (p *producing) startMirrorWrite(t *metadata.Topic, at batchPosition) {
	rp := &p.req.Topics[at.topic].Partitions[at.partition]
	a, err := p.proposeMirrorWrite(t, rp)
	if err != nil {
		p.fail(&p.resp.Topics[at.topic].Partitions[at.partition], t.ID, err)
		return
	}
	// The producers of the copies do not use this connection, so produceOrder has nothing to keep.
	sent := sentBatch{producerAt: producerAt{metadata.TopicPartition{Topic: t.ID, Partition: rp.Partition}, -1}}
	p.waits = append(p.waits, produceWait{topic: at.topic, partition: at.partition, sent: sent, append: a})
}

func (p *producing) proposeMirrorWrite(t *metadata.Topic, rp *kmsg.ProduceRequestTopicPartition) (Append, error) {
	var w mirroring.Write
	if err := wire.Decode(protocol.BytesTag(&rp.UnknownTags, tagged.MirrorWrite), &w); err != nil {
		return nil, fmt.Errorf("%w: the write to the mirror cannot be read: %w", kerr.InvalidRequest, err)
	}
	replica, err := p.awaitReplica(t, rp.Partition)
	if err != nil {
		return nil, err
	}
	if err := p.checkInSync(t, rp.Partition, replica.MinInsyncReplicas()); err != nil {
		return nil, err
	}
	return replica.WriteMirror(w, rp.Records)
}

// addMirrorStates adds its state to each partition of a mirror, if the client asks for that.
func (b *Broker) addMirrorStates(img *metadata.Image, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	if !protocol.HasTag(&req.UnknownTags, tagged.MirrorState) {
		return
	}
	for _, st := range resp.Topics {
		t := img.Topic(st.Topic)
		if t == nil || t.Configs[mirroring.ConfigSource] == "" {
			continue
		}
		for i := range st.Partitions {
			if sp := &st.Partitions[i]; sp.ErrorCode == 0 {
				sp.ErrorCode = errorCode(b.addMirrorState(t, sp))
			}
		}
	}
}

func (b *Broker) addMirrorState(t *metadata.Topic, sp *kmsg.ListOffsetsResponseTopicPartition) error {
	replica, err := b.replica(t, sp.Partition)
	if err != nil {
		return err
	}
	state, err := replica.MirrorState()
	if err == nil {
		sp.UnknownTags.Set(tagged.MirrorState, wire.Append(nil, &state))
	}
	return err
}
