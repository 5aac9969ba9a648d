package lease

import (
	"encoding/json/v2"
	"testing"

	"balsa/internal/jsonform"
)

const goldenClaim = `{"version":2,"cluster":"c","archive":7,"key":"ab",` +
	`"promotion":{"timeline":2,"id":"p","began":3,"keep_until":4}}`

func TestGoldenLeases(t *testing.T) {
	const bare = `{"claim":{"version":1,"cluster":"c","archive":7},"node":1,"process":"p","sequence":0,` +
		`"renewed":"2026-01-02T03:04:05.6Z","holder":"h:/a\u0026b"`
	for _, fields := range []string{
		bare,
		bare + `,"backup":{}`,
		bare + `,"instance":"i","released":true,"backup":{"since":1,"last":2,"confirmed":[{"from":1,"to":2},` +
			`{"from":3,"to":4,"each":true}],"stops":[{"from":5,"to":6}]},"continued":true,"count":3,"pause_ns":9`,
	} {
		want := fields + checksumOf([]byte(fields))
		for _, object := range []string{want, fields + "}"} { // the latter has no checksum
			l := parse([]byte(object), 1)
			if l == nil {
				t.Fatalf("cannot read %s", object)
			}
			if got, err := l.encode(); string(got) != want {
				t.Errorf("got %s, %v\nwant %s", got, err, want)
			}
		}
	}
}

func TestGoldenObjects(t *testing.T) {
	const freezes = `"freezes":[{"until":1},{"until":2,"retention_ns":3,"moved_from":"h"}]`
	for want, value := range map[string]any{
		goldenClaim: new(Claim),
		`{"version":1,"cluster_id":"c","point":5,"spare":0}`:                      new(Origin),
		`{"version":1,"cluster_id":"c","point":5,"spare":1,"nodes":[1,2]}`:        new(Origin),
		`{"archive":7,"versions":[{"process":"p","sequence":1}],` + freezes + `}`: new(diskRecord),
		`{"held":true,` + freezes + `,"written":[1]}`:                             new(State),
	} {
		if err := json.Unmarshal([]byte(want), value); err != nil {
			t.Fatal(err)
		}
		if got, err := json.Marshal(value, jsonform.Stable); string(got) != want {
			t.Errorf("got %s, %v\nwant %s", got, err, want)
		}
	}
}
