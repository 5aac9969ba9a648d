package raft

import (
	"testing"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/raft/internal/wiretest"
)

const goldenGroup = "09000000000000000000000000000007 00000003 "

// Nodes of different releases exchange these bytes, and positions are on disk. Never change them.
func TestGoldenBodies(t *testing.T) {
	id := GroupID{Topic: [16]byte{9, 15: 7}, Partition: 3}
	header := appendHeader{group: id, term: 1, prevIndex: 2, prevTerm: 3, commitIndex: 4, count: 5, lastTerm: 6}
	batches, reserve := header, header
	batches.batches, reserve.reserve = true, true
	const headerBytes = goldenGroup + "0000000000000001 0000000000000002 0000000000000003 0000000000000004 00000005 0000000000000006"
	install := hraft.InstallSnapshotRequest{
		SnapshotVersion: 1, Term: 2, LastLogIndex: 3, LastLogTerm: 4, ConfigurationIndex: 5, Configuration: []byte("c"),
	}
	point := position{
		index: 1, term: 2, machineIndex: 3, baseOffset: 4, configIndex: 5, machine: []byte("m"),
		config: hraft.Configuration{Servers: []hraft.Server{server(1, hraft.Voter), server(300, hraft.Nonvoter)}},
	}
	for _, c := range []struct {
		m    wire.Message
		want string
	}{
		{&header, headerBytes + "00"},
		{&batches, headerBytes + "01"},
		{&reserve, headerBytes + "02"},
		{&metadataEntry{Term: 1, Type: 5, Extensions: []byte("e"), Data: []byte("da")}, "0000000000000001 05 0000000165 000000026461"},
		{&appendResponse{Term: 1, LastLog: 2, Success: true}, "0000000000000001 0000000000000002 01 00"},
		{&appendResponse{NoRetryBackoff: true}, "0000000000000000 0000000000000000 00 01"},
		{&vote{id, 1, 2, 3, true}, goldenGroup + "0000000000000001 0000000000000002 0000000000000003 01"},
		{&snapshotRequest{id, install, []byte("s")}, goldenGroup + "01 0000000000000002 0000000000000003 0000000000000004 0000000000000005 0000000163 73"},
		{&nodeStatus{draining: true, space: SpaceCritical}, "07"},
		{&nodeStatus{draining: true, withdrawn: true}, "81"},
		{&preVoteRequest{group: id, handsOver: true}, goldenGroup + "01 09"},
		{
			&preVoteResponse{leader: 1, abstains: true, term: 2, end: logEnd{term: 3, index: 4}, candidacy: true},
			"00000001 01 0000000000000002 0000000000000003 0000000000000004 01",
		},
		{&report{admitted, 2, true}, "05 0000000000000002 01"},
		{&memberRequest{memberRebuild, id, 1, 0, 0}, "01 02" + goldenGroup + "0000000000000001"},
		{&memberRequest{memberAdmit, id, 1, 2, 3}, "01 01" + goldenGroup + "0000000000000001 0000000000000002 0000000000000003"},
		{&point, "01 0000000000000001 00000002 0000000000000003 0000000000000004 0000000000000005 02 0002 01d804 6d"},
	} {
		wiretest.Golden(t, c.m, c.want)
	}
}

// BenchmarkAppendCodec writes and reads an append request of one entry, and its answer.
func BenchmarkAppendCodec(b *testing.B) {
	h := appendHeader{term: 1, count: 1}
	entry := &metadataEntry{Term: 1, Data: []byte("data")}
	b.ReportAllocs()
	for b.Loop() {
		body := wire.Append(wire.Append(make([]byte, 0, 2*appendHeaderLen), &h), entry)
		if _, _, err := decodeAppend(2, body); err != nil {
			b.Fatal(err)
		}
		answer := encodeAppendResponse(nil, &hraft.AppendEntriesResponse{Term: 1, Success: true})
		if resp, err := decodeAppendResponse(2, answer); err != nil || !resp.Success {
			b.Fatal(resp, err)
		}
	}
}
