package push

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/node/peer/messagetest"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

func messages() []messagetest.Example {
	session, locks := incarnation{"m", 2}, []Lock{{Offset: 300, DeliveryCount: 2}}
	return []messagetest.Example{
		{
			Name: "update",
			Hex: "0101000000000000000000000000000000060167016d02046402010e0455" +
				"73657209414e4f4e594d4f555300000000016e010201d8040401d80404",
			Message: &update{
				target:      target{metadata.TopicPartition{Topic: metadata.TopicID{1}, Partition: 3}, "g"},
				incarnation: session, grant: grant{4, 50}, ask: 1,
				attach: &attachment{
					term: 7, closes: true, holding: delivery.Holding{Held: locks, Seen: locks},
					Profile: Profile{Caller: access.Caller{Principal: acl.Anonymous}, Name: "n", Priority: -1},
				},
			},
		},
		{Name: "updated", Hex: "019401000000000000000901d80404", Message: &updated{kerr.FencedLeaderEpoch, 9, locks}},
		{
			Name: "parcel", Hex: "01016d0201050102040662",
			Message: &parcel{session, true, 5, []share.Acquisition{{First: 1, Last: 2, DeliveryCount: 3}}, []byte("b")},
		},
		{
			Name: "receipt", Hex: "01010202060108010a010c",
			Message: &receipt{true, 1, grant{2, 3}, []int64{4}, []int64{5}, []int64{6}},
		},
		{
			Name: "acceptance", Hex: "01000000000000000000000000000000000000016d020464000001d8040401",
			Message: &acceptance{update{incarnation: session, grant: grant{4, 50}}, locks, true},
		},
		{Name: "accepted", Hex: "01940106", Message: &accepted{kerr.FencedLeaderEpoch, 3}},
		{Name: "renewal", Hex: "01020000000000000002000000000000000304", Message: &renewal{process{1, 2}, 3, 4}},
		{Name: "renewed", Hex: "0100000000000000010201016d02", Message: &renewed{1, 2, []incarnation{session}}},
	}
}

func TestMessages(t *testing.T) { messagetest.Golden(t, messages()) }

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
