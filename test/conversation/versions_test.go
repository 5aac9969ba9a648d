//go:build e2e

package conversation

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestEveryVersion sends every announced version of every API to a running broker: an empty
// request, and one with a value in every field. The answer has to be of the same version and has to
// encode to the same bytes again. A version that is not announced ends the connection and has no
// other effect.
func TestEveryVersion(t *testing.T) {
	address := startNode(t)
	ask := func(t *testing.T, c *connection, req kmsg.Request, version int16) string {
		t.Helper()
		text, err := c.ask(Exchange{Request: req, Version: version})
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	announced := announced(t, address)
	if len(announced) < 60 {
		t.Errorf("only %d APIs are announced", len(announced))
	}
	for _, api := range announced {
		key := kmsg.Key(api.ApiKey)
		t.Run(key.Name(), func(t *testing.T) {
			c, err := connect(address)
			if err != nil {
				t.Fatal(err)
			}
			defer c.close()
			for version := max(api.MinVersion, leastServed(key)); version <= api.MaxVersion; version++ {
				for _, full := range []bool{false, true} {
					req := key.Request()
					req.SetVersion(version)
					if full {
						fill(reflect.ValueOf(req).Elem())
					}
					if p, ok := req.(*kmsg.ProduceRequest); ok {
						p.Acks = -1 // with 0 there is no answer
					}
					if text := ask(t, c, req, version); text == closed {
						t.Fatalf("v%d, full %v: %s", version, full, text)
					}
				}
			}
			for _, version := range []int16{api.MinVersion - 1, api.MaxVersion + 1} {
				if version < 0 || version > key.Request().MaxVersion() {
					continue
				}
				other, err := connect(address)
				if err != nil {
					t.Fatal(err)
				}
				text := ask(t, other, key.Request(), version)
				other.close()
				if (text == closed) == (key == kmsg.ApiVersions) { // only ApiVersions is answered in every version
					t.Errorf("v%d: %s", version, text)
				}
			}
		})
	}
}

// leastServed returns the first version with an ordinary answer. Older versions of Produce are
// announced only for old clients, and refused.
func leastServed(key kmsg.Key) int16 {
	if key == kmsg.Produce {
		return 3
	}
	return 0
}

func announced(t *testing.T, address string) []kmsg.ApiVersionsResponseApiKey {
	t.Helper()
	c, err := connect(address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "conversation", "1"
	resp, err := c.response(Exchange{Request: req, Version: 4})
	if err != nil {
		t.Fatal(err)
	}
	return resp.(*kmsg.ApiVersionsResponse).ApiKeys
}

// fill puts a value into every field: one element into each array, and a name into each string.
// Numbers keep their defaults, because no other number fits all fields.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		if d, ok := v.Index(0).Addr().Interface().(interface{ Default() }); ok {
			d.Default()
		}
		fill(v.Index(0))
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[kmsg.Tags]() {
			return
		}
		for _, field := range v.Fields() {
			fill(field)
		}
	default: // see above
	}
}

// TestFill checks fill, because a field without a value would not be tested.
func TestFill(t *testing.T) {
	req := kmsg.NewPtrCreateTopicsRequest()
	fill(reflect.ValueOf(req).Elem())
	if got := fmt.Sprintf("%d %s %d %d %s", len(req.Topics), req.Topics[0].Topic, len(req.Topics[0].ReplicaAssignment),
		len(req.Topics[0].Configs), *req.Topics[0].Configs[0].Value); got != "1 x 1 1 x" {
		t.Errorf("filled: %s", got)
	}
}
