package server

import (
	"reflect"
	"testing"
	"time"

	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/server/access"
)

func TestOutageView(t *testing.T) {
	now, looks, down := time.Now(), 0, []int32{3}
	by := &acl.Authorizer{Bindings: &acl.Set{}, SuperUsers: []acl.Principal{acl.User("root")}}
	view := &outageView{
		now:        func() time.Time { return now },
		authorizer: func() *acl.Authorizer { return by },
		look: func() (operator.Outage, map[string]int) {
			looks++
			return operator.Outage{Down: down, DiskFull: true}, map[string]int{"t": 2, "__consumer_offsets": 5}
		},
	}
	for user, want := range map[string]operator.Outage{
		"root":  {Down: down, DiskFull: true, Leaderless: 2, InternalLeaderless: 5},
		"guest": {Down: down},
	} {
		if got := view.of(access.Caller{Principal: acl.User(user)}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s sees %+v, want %+v", user, got, want)
		}
	}
	now = now.Add(outageAge)
	if view.of(access.Caller{}); looks != 2 {
		t.Errorf("three pages in two intervals have looked %d times", looks)
	}
}
