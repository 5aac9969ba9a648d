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

// Fields implements wire.Message.
func (m *moment) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &m.now)
}

func (k *key) fields(f *wire.Fields) {
	wire.ID(f, &k.topic)
	hasGroup := !k.isTopic()
	if f.Bool(&hasGroup); hasGroup {
		wire.ID(f, &k.group)
	}
}

func (r *reading) fields(f *wire.Fields) {
	wire.Int(f, &r.end)
	wire.Int(f, &r.lag)
	wire.Int(f, &r.delayed)
	wire.Int(f, &r.done)
	wire.Uint(f, &r.epoch)
	wire.Uint(f, &r.user)
	f.Bool(&r.filtered)
	f.Bool(&r.reset)
}

// Fields implements wire.Message.
func (r *report) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &r.coverage)
	f.Bool(&r.truncated)
	wire.List(f, &r.shards, 1, func(shard *int32) { wire.Int(f, shard) })
	wire.List(f, &r.partitions, 21, func(p *partitionReport) {
		wire.ID(f, &p.Topic)
		wire.Int(f, &p.Partition)
		wire.Int(f, &p.epoch)
		wire.Int(f, &p.start)
		wire.Int(f, &p.end)
		wire.List(f, &p.shares, 24, func(s *shareReport) {
			wire.ID(f, &s.group)
			s.fields(f)
		})
	})
	wire.Entries(f, &r.commits, func(k *key, c **commitsReport) {
		if k.fields(f); f.Reading() {
			*c = &commitsReport{}
		}
		(*c).fields(f)
	})
}

func (c *commitsReport) fields(f *wire.Fields) {
	wire.Uint(f, &c.user)
	wire.Uint(f, &c.epoch)
	f.Bool(&c.reset)
	wire.List(f, &c.offsets, 2, func(at *commit) {
		wire.Int(f, &at.partition)
		wire.Int(f, &at.offset)
	})
}

// Fields implements wire.Message.
func (r *round) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &r.previous)
	wire.Int(f, &r.at)
	f.Bool(&r.complete)
	wire.Entries(f, &r.readings, func(k *key, one *reading) {
		k.fields(f)
		one.fields(f)
	})
}

// copyRequest asks for a node's store, if it has at least this coverage.
type copyRequest struct{ now, coverage int64 }

// Fields implements wire.Message.
func (q *copyRequest) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &q.now)
	wire.Int(f, &q.coverage)
}

// encodedStore is a store that was encoded under its lock. Empty: it has too little coverage.
type encodedStore []byte

// Fields implements wire.Message.
func (e *encodedStore) Fields(f *wire.Fields) { f.Rest((*[]byte)(e)) }

// Fields implements wire.Message.
func (s *store) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, &s.columns, 3, func(c *column) {
		wire.Int(f, &c.at)
		wire.Int(f, &c.period)
		f.Bool(&c.complete)
	})
	if len(s.columns) > maxColumns || slices.ContainsFunc(s.columns, func(c column) bool { return c.period <= 0 }) {
		f.Fail(peer.ErrMalformed)
		return
	}
	wire.Entries(f, &s.series, func(k *key, one **series) {
		if k.fields(f); f.Reading() {
			*one = s.newSeries(*k)
		}
		(*one).fields(f)
	})
}

func (s *series) fields(f *wire.Fields) {
	s.last.fields(f)
	for i, v := range s.values {
		bits := math.Float32bits(v)
		if wire.Uint(f, &bits); f.Reading() { // a varint, because most values are zero
			s.values[i] = math.Float32frombits(bits)
		}
		if math.IsNaN(float64(s.values[i])) {
			f.Fail(peer.ErrMalformed)
		}
	}
}

type workersRequest struct{ queueing.ActivityRequest }

// Fields implements wire.Message.
func (q *workersRequest) Fields(f *wire.Fields) { q.ActivityRequest.Fields(f) }

type sightings []sighting

// Fields implements wire.Message.
func (all *sightings) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]sighting)(all), 5, func(s *sighting) {
		wire.Int(f, &s.subject)
		f.Str(&s.member)
		f.Str(&s.client)
		f.Str(&s.host)
		wire.Int(f, &s.idle)
	})
}
