package amqpserver

import (
	"testing"
	"time"

	"balsa/internal/rules/routing"
)

func TestRateIsThatOfTheLastCompletePeriod(t *testing.T) {
	var s meters[string]
	at := func(seconds int64) time.Time { return time.Unix(1000+seconds, 0) }
	for _, step := range []struct {
		second, add int64
		want        routing.Count
	}{
		{0, 3, routing.Count{Total: 3}},
		{4, 7, routing.Count{Total: 10}},
		{5, 1, routing.Count{Total: 11, Recent: 10}},
		{14, 0, routing.Count{Total: 11, Recent: 1}},
		{16, 2, routing.Count{Total: 13}},
		{25, 0, routing.Count{Total: 13}},
		{-60, 1, routing.Count{Total: 14}}, // the clock was set back
	} {
		if step.add > 0 {
			s.add("q", at(step.second), tally{step.add})
		}
		if got := s.read(at(step.second))["q"][0]; got != step.want {
			t.Errorf("at %d s: got %+v, want %+v", step.second, got, step.want)
		}
	}
}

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
