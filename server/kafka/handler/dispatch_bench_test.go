package handler

import (
	"bytes"
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/bytepool"
	"balsa/protocol"
)

// BenchmarkDispatch measures what a request costs on its way to its handler and back: small ones,
// answered by a partition in memory.
func BenchmarkDispatch(b *testing.B) {
	fetch := fetchFrom(12, t0)
	fetch.MaxWaitMillis = 0
	heartbeat := kmsg.NewPtrHeartbeatRequest()
	heartbeat.Version, heartbeat.Group, heartbeat.MemberID = 4, "group", "member"
	for _, test := range []struct {
		name string
		req  kmsg.Request
	}{{"Produce", smallProduce(-1)}, {"Fetch", fetch}, {"Heartbeat", heartbeat}} {
		b.Run(test.name, func(b *testing.B) {
			w := newWorld(b)
			raw := kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, test.req, 1)
			var pool bytepool.Pool
			in := bytes.NewReader(raw)
			frames := protocol.NewFrameReader(in, &pool, 1<<20)
			b.ReportAllocs()
			for b.Loop() {
				in.Reset(raw)
				frame, err := frames.Next()
				if err != nil {
					b.Fatal(err)
				}
				p, err := w.session.Start(context.Background(), frame)
				if err != nil {
					b.Fatal(err)
				}
				reply := p.Finish(context.Background())
				reply.Release()
				p.Release()
				if r := w.replicas[replicaKey{idT, 0}]; len(r.batches) > 1000 {
					r.batches, r.end = r.batches[:0], 0
				}
			}
		})
	}
}
