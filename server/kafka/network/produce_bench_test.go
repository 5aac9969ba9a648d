package network

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"testing"
)

// BenchmarkProduce sends some requests at once, each with a small record for some partitions, and
// reads the answers. The partitions are in memory. The processor time is that of client and server.
func BenchmarkProduce(b *testing.B) {
	for _, test := range []struct{ requests, partitions int }{{1, 1}, {5, 1}, {100, 1}, {1, 100}} {
		b.Run(fmt.Sprintf("%dx%d", test.requests, test.partitions), func(b *testing.B) {
			_, address, _ := serve(b, newFakeBroker(), nil)
			c, err := net.Dial("tcp", address)
			if err != nil {
				b.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			req := produceRequest(-1, 100)
			topic := &req.Topics[0]
			for len(topic.Partitions) < test.partitions {
				topic.Partitions = append(topic.Partitions, topic.Partitions[0])
			}
			requests, answers := bytes.Repeat(encode(req, 1), test.requests), bufio.NewReader(c)
			b.ReportAllocs()
			before := processorTime(b)
			for b.Loop() {
				if _, err := c.Write(requests); err != nil {
					b.Fatal(err)
				}
				for range test.requests {
					size, err := answers.Peek(4)
					if err == nil {
						_, err = answers.Discard(4 + int(binary.BigEndian.Uint32(size)))
					}
					if err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(processorTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}
