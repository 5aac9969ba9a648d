package controller

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/node/peer"
)

func TestForwardGolden(t *testing.T) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = 2, 3
	const want = "01" + "0043" + "0000" + "000003e8" + "00000002" + "0000000000000003" + "00"
	sent, received := forwarded{1000, inquiry{req, acl.Anonymous, identity{}}}, forwarded{}
	b := peer.Encode(&sent)
	if hex.EncodeToString(b) != want {
		t.Errorf("%x, want %s", b, want)
	}
	if err := peer.Decode(b, &received); err != nil || !reflect.DeepEqual(received, sent) {
		t.Errorf("%+v, %v", received, err)
	}
}

// TestForwardedPrincipal: the leader learns who wants a delegation token.
func TestForwardedPrincipal(t *testing.T) {
	req := kmsg.NewPtrRenewDelegationTokenRequest()
	req.HMAC = []byte{7}
	sent, received := forwarded{5, inquiry{req, acl.User("alice"), identity{}}}, forwarded{}
	if err := peer.Decode(peer.Encode(&sent), &received); err != nil || !reflect.DeepEqual(received, sent) {
		t.Errorf("%+v, %v", received, err)
	}
}

func TestForwardedIdentityGolden(t *testing.T) {
	req := createTopic("t")
	sent, received := forwarded{1000, inquiry{req, acl.User("a"), identity{id: 1 << 16, after: 7, repeat: true}}}, forwarded{}
	want := "03" + "0013" + "0007" + "000003e8" + "0455736572" + "0161" + "0000000000010000" + "0000000000000007" + "01" +
		hex.EncodeToString(req.AppendTo(nil))
	b := peer.Encode(&sent)
	if hex.EncodeToString(b) != want {
		t.Errorf("%x, want %s", b, want)
	}
	if err := peer.Decode(b, &received); err != nil || received.identity != sent.identity || received.by != sent.by {
		t.Errorf("%+v, %v", received, err)
	}
}

func TestAnswerRoundTrip(t *testing.T) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	resp.ProducerIDStart = 7
	b := peer.Encode(&forwardedAnswer{statusOK, 99, resp.AppendTo(nil)})
	if want := "01" + "00" + "0000000000000063" + hex.EncodeToString(resp.AppendTo(nil)); hex.EncodeToString(b) != want {
		t.Errorf("%x, want %s", b, want)
	}
	var a forwardedAnswer
	if err := peer.Decode(b, &a); err != nil {
		t.Fatal(err)
	}
	got, err := a.decode(req)
	if err != nil || got.version != 99 || !reflect.DeepEqual(got.response, resp) {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := (&forwardedAnswer{status: statusNotLeader}).decode(req); !errors.Is(err, raft.ErrNotLeader) || errors.Is(err, errForwarded) {
		t.Errorf("not the leader: %v", err)
	}
	for _, a := range []forwardedAnswer{{status: statusUnknown}, {status: statusRefused}, {body: []byte{1}}} {
		if _, err := a.decode(req); !errors.Is(err, errForwarded) {
			t.Errorf("%+v: %v", a, err)
		}
	}
}

func TestServeRefuses(t *testing.T) {
	good := peer.Encode(&forwarded{1000, inquiry{createTopic("t"), acl.Anonymous, identity{}}})
	for name, change := range map[string]func([]byte) []byte{
		"empty":           func([]byte) []byte { return nil },
		"short":           func(b []byte) []byte { return b[:8] },
		"other format":    func(b []byte) []byte { b[0] = 4; return b },
		"not served":      func(b []byte) []byte { b[2] = byte(kmsg.Metadata); return b },
		"unknown version": func(b []byte) []byte { b[4] = 100; return b },
		"truncated body":  func(b []byte) []byte { return b[:len(b)-3] },
		"4 billion tags":  func(b []byte) []byte { return append(b[:len(b)-1], 0xff, 0xff, 0xff, 0xff, 0x0f) },
	} {
		if err := peer.Decode(change(bytes.Clone(good)), new(forwarded)); !errors.Is(err, peer.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzForwarded(f *testing.F) {
	f.Add(peer.Encode(&forwarded{1000, inquiry{createTopic("t"), acl.Anonymous, identity{}}}))
	f.Add(peer.Encode(&forwarded{1000, inquiry{kmsg.NewPtrAllocateProducerIDsRequest(), acl.Anonymous, identity{}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, again forwarded
		if peer.Decode(b, &r) != nil {
			return
		}
		err := peer.Decode(peer.Encode(&r), &again)
		if err != nil || again.Key() != r.Key() || again.GetVersion() != r.GetVersion() {
			t.Fatalf("%+v became %+v, %v", r, again, err)
		}
	})
}
