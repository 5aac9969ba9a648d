package history

import (
	"math"
	"slices"

	"balsa/internal/wire"
	"balsa/protocol/rules/queueing"
	"balsa/server/node/peer"
)

const (
	reportService  peer.Service[moment, report]            = peer.HistoryReport
	roundService   peer.Service[round, peer.Empty]         = peer.HistoryRound
	copyService    peer.Service[copyRequest, encodedStore] = peer.HistoryCopy
	workersService peer.Service[workersRequest, sightings] = peer.Workers
)

// moment is the time of a round, by the controller's clock.
type moment struct{ now int64 }

// Fields implements peer.Message.
func (m *moment) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, &m.now)
}

func (k *key) fields(f *peer.Fields) {
	peer.ID(f, &k.topic)
	hasGroup := !k.isTopic()
	if f.Bool(&hasGroup); hasGroup {
		peer.ID(f, &k.group)
	}
}

func (r *reading) fields(f *peer.Fields) {
	peer.Int(f, &r.end)
	peer.Int(f, &r.lag)
	peer.Int(f, &r.delayed)
	peer.Int(f, &r.done)
	peer.Uint(f, &r.epoch)
	peer.Uint(f, &r.user)
	f.Bool(&r.filtered)
	f.Bool(&r.reset)
}

// Fields implements peer.Message.
func (r *report) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, &r.coverage)
	f.Bool(&r.truncated)
	peer.List(f, &r.shards, 1, func(shard *int32) { peer.Int(f, shard) })
	peer.List(f, &r.partitions, 21, func(p *partitionReport) {
		peer.ID(f, &p.Topic)
		peer.Int(f, &p.Partition)
		peer.Int(f, &p.epoch)
		peer.Int(f, &p.start)
		peer.Int(f, &p.end)
		peer.List(f, &p.shares, 24, func(s *shareReport) {
			peer.ID(f, &s.group)
			s.fields(f)
		})
	})
	peer.Entries(f, &r.commits, func(k *key, c **commitsReport) {
		if k.fields(f); f.Reading() {
			*c = &commitsReport{}
		}
		(*c).fields(f)
	})
}

func (c *commitsReport) fields(f *peer.Fields) {
	peer.Uint(f, &c.user)
	peer.Uint(f, &c.epoch)
	f.Bool(&c.reset)
	peer.List(f, &c.offsets, 2, func(at *commit) {
		peer.Int(f, &at.partition)
		peer.Int(f, &at.offset)
	})
}

// Fields implements peer.Message.
func (r *round) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, &r.previous)
	peer.Int(f, &r.at)
	f.Bool(&r.complete)
	peer.Entries(f, &r.readings, func(k *key, one *reading) {
		k.fields(f)
		one.fields(f)
	})
}

// copyRequest asks for a node's store, if it has at least this coverage.
type copyRequest struct{ now, coverage int64 }

// Fields implements peer.Message.
func (q *copyRequest) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, &q.now)
	peer.Int(f, &q.coverage)
}

// encodedStore is a store that was encoded under its lock. Empty: it has too little coverage.
type encodedStore []byte

// Fields implements peer.Message.
func (e *encodedStore) Fields(f *peer.Fields) { f.Rest((*[]byte)(e)) }

// Fields implements peer.Message.
func (s *store) Fields(f *peer.Fields) {
	f.Version(1)
	peer.List(f, &s.columns, 3, func(c *column) {
		peer.Int(f, &c.at)
		peer.Int(f, &c.period)
		f.Bool(&c.complete)
	})
	if len(s.columns) > maxColumns || slices.ContainsFunc(s.columns, func(c column) bool { return c.period <= 0 }) {
		f.Fail(peer.ErrMalformed)
		return
	}
	peer.Entries(f, &s.series, func(k *key, one **series) {
		if k.fields(f); f.Reading() {
			*one = s.newSeries(*k)
		}
		(*one).fields(f)
	})
}

func (s *series) fields(f *peer.Fields) {
	s.last.fields(f)
	for i, v := range s.values {
		bits := math.Float32bits(v)
		if peer.Uint(f, &bits); f.Reading() { // a varint, because most values are zero
			s.values[i] = math.Float32frombits(bits)
		}
		if math.IsNaN(float64(s.values[i])) {
			f.Fail(peer.ErrMalformed)
		}
	}
}

type workersRequest struct{ queueing.ActivityRequest }

// Fields implements peer.Message.
func (q *workersRequest) Fields(f *peer.Fields) { q.ActivityRequest.Fields((*wire.Fields)(f)) }

type sightings []sighting

// Fields implements peer.Message.
func (all *sightings) Fields(f *peer.Fields) {
	f.Version(1)
	peer.List(f, (*[]sighting)(all), 5, func(s *sighting) {
		peer.Int(f, &s.subject)
		f.Str(&s.member)
		f.Str(&s.client)
		f.Str(&s.host)
		peer.Int(f, &s.idle)
	})
}
