package response

import (
	"math"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLongErrorMessagesAreShortened(t *testing.T) {
	fits := strings.Repeat("f", math.MaxInt16)
	long := "the topic " + strings.Repeat("€", math.MaxInt16/3) + " does not exist"
	for _, version := range []int16{1, 7} { // with int16 lengths, and with compact ones
		resp := &kmsg.CreateTopicsResponse{Version: version, Topics: []kmsg.CreateTopicsResponseTopic{
			{Topic: "a"}, {Topic: "b", ErrorMessage: &fits}, {Topic: "c", ErrorMessage: &long},
		}}
		out, err := Append([]byte("before"), resp)
		if err != nil {
			t.Fatal(err)
		}
		got := kmsg.CreateTopicsResponse{Version: version}
		if err := got.ReadFrom(out[len("before"):]); err != nil {
			t.Fatal(err)
		}
		if got.Topics[0].ErrorMessage != nil || *got.Topics[1].ErrorMessage != fits {
			t.Errorf("v%d: a message that fits has changed", version)
		}
		m := *got.Topics[2].ErrorMessage
		if !strings.HasPrefix(m, "the topic €") || !strings.HasSuffix(m, "€ does not exist") || !utf8.ValidString(m) {
			t.Errorf("v%d: the message is %q", version, m)
		}
	}
}

func TestLongStatusesAreShortened(t *testing.T) {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{{StatusDetail: strings.Repeat("s", math.MaxInt16+1)}}
	if _, err := Append(nil, resp); err != nil {
		t.Error(err)
	}
}

func TestOtherLongStringsAreAnError(t *testing.T) {
	resp := &kmsg.JoinGroupResponse{Version: 9, MemberID: strings.Repeat("m", math.MaxInt16+1)}
	if out, err := Append([]byte("before"), resp); err == nil || string(out) != "before" {
		t.Errorf("%.20q, %v", out, err)
	}
}
