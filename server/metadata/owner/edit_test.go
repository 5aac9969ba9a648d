package owner

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// Brokers of different releases exchange these bytes. Never change them.
func TestEditGolden(t *testing.T) {
	edit := &Edit{
		By:    Owner{User: acl.User("a"), Host: "h", Super: true, Founder: acl.User("b"), Since: 7},
		Begin: []Key{HoldOn("t")}, Forget: []Key{WorkerOn("u", acl.User("c"))}, Seen: 300,
	}
	want := strings.ReplaceAll("0455736572 0161 0168 01 0455736572 0162 07 01 01 0174 00 00 00 01 02 0175 0455736572 0163 ac02", " ", "")
	var tags kmsg.Tags
	edit.Attach(&tags)
	tags.Each(func(_ uint32, value []byte) {
		if got := hex.EncodeToString(value); got != want {
			t.Errorf("encoded\n %s, want\n %s", got, want)
		}
		for n := range value {
			if _, err := decodeEdit(value[:n]); err == nil {
				t.Errorf("the first %d bytes were accepted", n)
			}
		}
	})
	if got, err := EditIn(&tags); err != nil || !reflect.DeepEqual(got, edit) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}
