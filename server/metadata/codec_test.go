package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

func value(s string) *string { return &s }

func bound(v float64) *float64 { return &v }

// goldenRecords has a record of every kind and variant, with its encoding. The encodings must never
// change.
var goldenRecords = []struct {
	name   string
	record Record
	bytes  string
}{
	{"cluster id", ClusterIDSet{"abc"}, "01 01 04 03616263"},
	{
		"broker",
		BrokerRegistered{Broker{
			ID: 300, Incarnation: [16]byte{1, 2, 15: 3}, Host: "h", Port: 9092, PeerAddress: "p:1", Rack: "r",
		}},
		"02 01 1d d804 01020000000000000000000000000003 0168 888e01 03703a31 0172",
	},
	{
		"topic",
		TopicCreated{Topic{
			ID: TopicID{9}, Name: "t", Partitions: []Partition{{Replicas: []raft.NodeID{1, 2}}, {Replicas: []raft.NodeID{2}}},
			Configs: map[string]string{"b": "2", "a": ""},
		}},
		"03 01 20 09000000000000000000000000000000 0174 02 02 02 04 01 04 02 0161 00 0162 0132",
	},
	{
		"topic with the default replicas",
		TopicCreated{Topic{
			ID: TopicID{9}, Name: "t", Partitions: []Partition{{Replicas: []raft.NodeID{1}}}, DefaultReplicas: true,
		}},
		"03 02 16 09000000000000000000000000000000 0174 01 01 02 00",
	},
	{"default replicas", defaultReplicasSet{[]TopicID{{9}}, true}, "14 01 12 01 09000000000000000000000000000000 01"},
	{"settings", settingsSet{raft.NoNode, Settings{"b": "2", "a": ""}}, "13 01 09 01 02 0161 00 0162 0132"},
	{"topic deleted", TopicDeleted{TopicID{15: 7}}, "04 01 10 00000000000000000000000000000007"},
	{
		"partitions",
		PartitionsAdded{Topic: TopicID{9}, First: 2, Partitions: []Partition{{Replicas: []raft.NodeID{3}}}},
		"05 01 14 09000000000000000000000000000000 04 01 01 06",
	},
	{
		"topic config",
		ConfigChanged{Scope: ScopeTopic, Topic: TopicID{9}, Key: "k", Value: value("v")},
		"06 01 16 02 09000000000000000000000000000000 016b 01 0176",
	},
	{
		"broker config removed",
		ConfigChanged{Scope: ScopeBroker, Broker: raft.NoNode, Key: "k"},
		"06 01 05 04 01 016b 00",
	},
	{
		"group config empty",
		ConfigChanged{Scope: ScopeGroup, Group: "g", Key: "k", Value: value("")},
		"06 01 07 20 0167 016b 01 00",
	},
	{
		"subscription config",
		ConfigChanged{Scope: ScopeClientMetrics, Subscription: "m", Key: "k", Value: value("1")},
		"06 01 08 10 016d 016b 01 0131",
	},
	{"producer ids", ProducerIDsAllocated{1000}, "07 01 02 d00f"},
	{
		"partition moves",
		PartitionChanged{Topic: TopicID{9}, Number: 3, Partition: Partition{
			Replicas: []raft.NodeID{4, 2, 1}, Adding: []raft.NodeID{4}, Removing: []raft.NodeID{1}, Epoch: 70,
		}},
		"08 01 1b 09000000000000000000000000000000 06 8c01 03080402 0108 0102",
	},
	{
		"partition settled",
		PartitionChanged{Topic: TopicID{9}, Partition: Partition{Replicas: []raft.NodeID{300}, Epoch: 1}},
		"08 01 17 09000000000000000000000000000000 00 02 01d804 00 00",
	},
	{"broker unregistered", BrokerUnregistered{300}, "09 01 02 d804"},
	{"feature", FeatureSet{"group.version", 1}, "0a 01 0f 0d67726f75702e76657273696f6e 02"},
	{
		"quota",
		QuotaChanged{
			Entity: QuotaEntity{User: QuotaName{Match: QuotaNamed, Name: "u"}, ClientID: QuotaName{Match: QuotaDefault}},
			Key:    "k", Value: bound(1.5),
		},
		"0b 01 10 010175 02 00 016b 01 3ff8000000000000",
	},
	{
		"quota removed",
		QuotaChanged{Entity: QuotaEntity{IP: QuotaName{Match: QuotaNamed, Name: ""}}, Key: "k"},
		"0b 01 07 00 00 0100 016b 00",
	},
	{
		"broker with endpoints",
		BrokerRegistered{Broker{ID: 1, Host: "h", Port: 1, Endpoints: []Endpoint{{Name: "A", Host: "h", Port: 1}, {"B", "i", 2, SASLSSL}}}},
		"02 02 23 02 00000000000000000000000000000000 0168 02 00 00 02 0141 0168 02 00 0142 0169 04 06",
	},
	{
		"ACLs",
		ACLsCreated{[]acl.Binding{
			{Type: 2, Pattern: 3, Name: "t", Principal: "User:a", Host: "*", Operation: 3, Allow: true},
			{Type: 4, Pattern: 4, Name: "g", Principal: "User:*", Host: "::1", Operation: 2},
		}},
		"0c 01 21 02 02 03 0174 06557365723a61 012a 03 01 04 04 0167 06557365723a2a 033a3a31 02 00",
	},
	{
		"ACL deleted",
		ACLsDeleted{[]acl.Binding{{Type: 2, Pattern: 3, Name: "t", Principal: "User:a", Host: "*", Operation: 3, Allow: true}}},
		"0d 01 10 01 02 03 0174 06557365723a61 012a 03 01",
	},
	{
		"SCRAM credential",
		SCRAMChanged{User: "u", Mechanism: 2, Credential: &SCRAMCredential{
			Salt: Secret{1}, StoredKey: Secret{2, 3}, ServerKey: Secret{4}, Iterations: 4096,
		}},
		"0e 01 0d 0175 02 01 0101 020203 0104 8040",
	},
	{"SCRAM credential deleted", SCRAMChanged{User: "u", Mechanism: 1}, "0e 01 04 0175 01 00"},
	{
		"delegation token",
		TokenSet{DelegationToken{
			ID: "t", HMAC: Secret{7, 8}, Owner: acl.User("a"), Requester: acl.User("b"), Renewers: []acl.Principal{acl.User("c")},
			IssueTime: 1, ExpiryTime: 64, MaxTime: 65,
		}},
		"0f 01 20 0174 020708 0455736572 0161 0455736572 0162 01 0455736572 0163 02 8001 8201",
	},
	{"delegation token deleted", TokenDeleted{"t"}, "10 01 02 0174"},
	{
		"owner set",
		ownerChanged{"g", owner.HoldOn("t"), &owner.Owner{User: acl.User("a"), Host: "h", Deleted: true, Founder: acl.User("b"), Since: 7}},
		"11 01 1a 0167 01 0174 00 00 01 0455736572 0161 0168 02 0455736572 0162 07",
	},
	{"worker removed", ownerChanged{"g", owner.WorkerOn("t", acl.User("a")), nil}, "11 01 0d 0167 02 0174 0455736572 0161 00"},
}

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRecordGolden(t *testing.T) {
	for _, g := range goldenRecords {
		t.Run(g.name, func(t *testing.T) {
			want := append([]byte{1}, unhex(t, g.bytes)...) // a list of one record
			if got := appendRecords(nil, []Record{g.record}); !bytes.Equal(got, want) {
				t.Errorf("encoded\n %x, want\n %x", got, want)
			}
			got, err := decodeRecords(want)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, []Record{g.record}) {
				t.Errorf("decoded %+v, want %+v", got, g.record)
			}
		})
	}
}

func TestEntryGolden(t *testing.T) {
	e := Entry{Base: 5, Nonce: 0x0102030405060708, Records: []Record{ProducerIDsAllocated{1000}}}
	want := unhex(t, "01 0000000000000005 0102030405060708 01 070102d00f 21d8df84")
	if got := e.Encode(); !bytes.Equal(got, want) {
		t.Errorf("encoded\n %x, want\n %x", got, want)
	}
	got, err := DecodeEntry(want)
	if err != nil || !reflect.DeepEqual(got, e) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestSnapshotGolden(t *testing.T) {
	img := NewImage().Apply(9, []Record{ClusterIDSet{"abc"}, ProducerIDsAllocated{1000}})
	want := unhex(t, "01 0000000000000009 02 01010403616263 070102d00f 45222f5e")
	if got := img.Snapshot(); !bytes.Equal(got, want) {
		t.Errorf("encoded\n %x, want\n %x", got, want)
	}
}

// TestEveryBitCounts: an entry or snapshot with a flipped bit is refused.
func TestEveryBitCounts(t *testing.T) {
	var records []Record
	for _, g := range goldenRecords[:3] {
		records = append(records, g.record)
	}
	entry := Entry{Base: 1, Nonce: 2, Records: records}.Encode()
	snapshot := NewImage().Apply(3, records).Snapshot()
	for i := range len(entry) * 8 {
		b := bytes.Clone(entry)
		b[i/8] ^= 1 << (i % 8)
		if _, err := DecodeEntry(b); err == nil {
			t.Fatalf("entry with bit %d flipped was read", i)
		}
	}
	for i := range len(snapshot) * 8 {
		b := bytes.Clone(snapshot)
		b[i/8] ^= 1 << (i % 8)
		if _, err := RestoreImage(b); err == nil {
			t.Fatalf("snapshot with bit %d flipped was restored", i)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	for name, list := range map[string]string{
		"empty":                          "",
		"truncated":                      "01 07 01 02 d0",
		"a list longer than data":        "ff01 07 01 02 d00f",
		"unknown kind":                   "01 63 01 00",
		"unknown version":                "01 07 02 02 d00f",
		"body too long":                  "01 07 01 03 d00f00",
		"bytes after the list":           "01 07 01 02 d00f 00",
		"lying string":                   "01 01 01 02 ff61",
		"lying partitions":               "01 05 01 13 09000000000000000000000000000000 04 ff7f",
		"unknown config scope":           "01 06 01 05 05 01 016b 00",
		"config neither set nor removed": "01 06 01 05 04 01 016b 02",
		"broker id of 33 bits":           "01 06 01 09 04 8080808020 016b 00",
		"endless varint":                 "01 07 01 0b ffffffffffffffffffffff",
		"partition without replicas":     "01 08 01 15 09000000000000000000000000000000 00 02 00 00 00",
		"replica twice":                  "01 08 01 17 09000000000000000000000000000000 00 02 020202 00 00",
		"adding that is no replica":      "01 08 01 18 09000000000000000000000000000000 00 02 020204 0106 00",
		"all removed":                    "01 08 01 17 09000000000000000000000000000000 00 02 0102 00 0102",
		"all new":                        "01 08 01 17 09000000000000000000000000000000 00 02 0102 0102 00",
		"partition epoch 0":              "01 08 01 16 09000000000000000000000000000000 00 00 0102 00 00",
		"feature level of 17 bits":       "01 0a 01 05 0166 808008",
		"quota entity of unknown kind":   "01 0b 01 06 03 00 00 016b 00",
		"quota neither set nor removed":  "01 0b 01 06 00 00 00 016b 02",
		"broker of version 3":            "01 02 03 15 02 00000000000000000000000000000000 0168 02 00 00",
		"ACL neither allowed nor denied": "01 0c 01 0b 01 02 03 0174 0161 012a 03 02",
		"lying ACLs":                     "01 0c 01 02 ff7f",
		"lying renewers":                 "01 0f 01 0a 0174 00 00 00 00 00 ff7f 00",
		"quota not a number":             "01 0b 01 0e 00 00 00 016b 01 7ff8000000000001",
	} {
		if r, err := decodeRecords(unhex(t, list)); err == nil {
			t.Errorf("%s: decoded %+v", name, r)
		}
	}
}

func TestRestoreRefuses(t *testing.T) {
	topic := TopicCreated{Topic{ID: TopicID{1}, Name: "t"}}
	moved := Partition{Replicas: []raft.NodeID{2}, Epoch: 1}
	for name, records := range map[string][]Record{
		"topic twice":           {topic, topic},
		"name twice":            {topic, TopicCreated{Topic{ID: TopicID{2}, Name: "t"}}},
		"deletion":              {topic, TopicDeleted{TopicID{1}}},
		"partitions":            {topic, PartitionsAdded{Topic: TopicID{1}}},
		"stray topic config":    {ConfigChanged{Scope: ScopeTopic, Key: "k", Value: value("v")}},
		"two cluster ids":       {ClusterIDSet{"a"}, ClusterIDSet{"b"}},
		"partition of no topic": {PartitionChanged{Topic: TopicID{1}, Partition: moved}},
		"partition twice": {
			TopicCreated{Topic{ID: TopicID{1}, Name: "t", Partitions: []Partition{{Replicas: []raft.NodeID{1}}}}},
			PartitionChanged{Topic: TopicID{1}, Partition: moved},
			PartitionChanged{Topic: TopicID{1}, Partition: moved},
		},
		"producer ids twice":    {ProducerIDsAllocated{5}, ProducerIDsAllocated{4}},
		"negative producer ids": {ProducerIDsAllocated{-5}},
	} {
		var e wire.Encoder
		e.U8(formatVersion)
		e.U64(1)
		if _, err := RestoreImage(seal(appendRecords(e.B, records))); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v, want ErrCorrupt", name, err)
		}
	}
}

// FuzzDecodeEntry: decoding any bytes returns. If it succeeds, the entry survives another encoding.
func FuzzDecodeEntry(f *testing.F) {
	for _, g := range goldenRecords {
		f.Add(append(make([]byte, 16), append([]byte{1}, unhex(f, g.bytes)...)...))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = DecodeEntry(body) // this mostly fails because of the checksum
		e, err := DecodeEntry(seal(append([]byte{formatVersion}, body...)))
		if err != nil {
			return
		}
		again, err := DecodeEntry(e.Encode())
		if err != nil {
			t.Fatalf("cannot read what was written: %v", err)
		}
		if !reflect.DeepEqual(e, again) {
			t.Fatalf("%+v became %+v", e, again)
		}
	})
}

// FuzzRestoreImage: restoring any bytes returns. If it succeeds, the image survives another
// snapshot.
func FuzzRestoreImage(f *testing.F) {
	for _, g := range goldenRecords {
		f.Add(append(make([]byte, 8), append([]byte{1}, unhex(f, g.bytes)...)...))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = RestoreImage(body)
		img, err := RestoreImage(seal(append([]byte{formatVersion}, body...)))
		if err != nil {
			return
		}
		again, err := RestoreImage(img.Snapshot())
		if err != nil {
			t.Fatalf("cannot restore what was saved: %v", err)
		}
		if !equalImages(img, again) {
			t.Fatalf("%+v became %+v", img, again)
		}
	})
}
