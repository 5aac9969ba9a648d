package amqp

import (
	"testing"
	"time"

	"balsa/protocol/rules/routing"
)

func TestMetersOfDeletedThingsAreRemoved(t *testing.T) {
	const living = 100
	s := meters[int]{living: func() func(int) bool { return func(key int) bool { return key < living } }}
	for key := range 20 * spareMeters {
		if s.add(key, time.Time{}, tally{1}); len(s.all) > 2*living+spareMeters {
			t.Fatalf("%d meters for %d things", len(s.all), living)
		}
	}
	for key, all := 0, s.read(time.Time{}); key < living; key++ {
		if all[key][0].Total != 1 {
			t.Fatalf("the meter of %d is lost", key)
		}
	}
}

func TestBuiltInExchangesOfEmptyVirtualHostsNeedNoMeter(t *testing.T) {
	shop := routing.Name{VHost: "shop", Name: "jobs"}
	lives := livingExchanges(routing.Topology{}.Apply(routing.Change{Entry: &routing.Queue{Name: shop}}))
	for name, want := range map[routing.Name]bool{
		{VHost: "/"}: true, shop.Sibling("amq.topic"): true, shop.Sibling("deleted"): false, {VHost: "other"}: false,
	} {
		if lives(name) != want {
			t.Errorf("%v: want %v", name, want)
		}
	}
}
