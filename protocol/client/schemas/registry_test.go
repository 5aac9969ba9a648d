package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/client/schemas/schemastest"
	"balsa/protocol/rules/schemadef"
)

// withClock runs a test on a fake clock, with schema 1 in a registry.
func withClock(t *testing.T, test func(*testing.T, *schemastest.Registry, *Session)) {
	synctest.Test(t, func(t *testing.T) {
		fake := new(schemastest.Registry)
		fake.Add("t-value", sr.TypeAvro, `"int"`)
		test(t, fake, open(t, fake).NewSession())
		time.Sleep(2 * loadTimeout) // lets the loads end
	})
}

func read(t *testing.T, s *Session, id int) error {
	return s.Decode(t.Context(), framed(id, "\x02")).ValueErr
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestPlainRecordsAskNothing(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		for _, value := range []string{"", "{}", "\x00\x01", "\x00\x00\x00\x00\x00\x00\x00\x07"} {
			record := &kgo.Record{Value: []byte(value)}
			if d := s.Decode(t.Context(), record); d != (Decoded{Record: record}) || fake.Requests() > 0 {
				t.Errorf("%q: %+v", value, d)
			}
		}
	})
}

func TestHangingRegistry(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		read(t, s, 1)
		fake.Fail(hang)
		time.Sleep(schemaLifetime)
		for id := range 6000 { // for a minute
			wantError(t, read(t, s, id+2), "unavailable")
			if err := read(t, s, 1); err != nil {
				t.Fatalf("a known schema: %v", err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if s.waited > loadTimeout+10*moment || fake.Requests() > 12 {
			t.Errorf("waited %s for %d requests", s.waited, fake.Requests())
		}
		fake.Fail(nil)
		time.Sleep(loadTimeout + shortLifetime)
		if err := read(t, s, fake.Add("u-value", sr.TypeAvro, `"long"`)); err != nil {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func TestKnownSchemaOutlivesErrors(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		for range 3 {
			if err := read(t, s, 1); err != nil {
				t.Fatal(err)
			}
			fake.Fail(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
			time.Sleep(schemaLifetime)
		}
	})
}

func TestMaxWait(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		fake.Fail(hang)
		s.MaxWait = time.Second
		for id := range 100 {
			wantError(t, read(t, s, id+1), "no answer yet")
		}
		if synctest.Wait(); s.waited != time.Second || fake.Requests() > maxLoads {
			t.Errorf("waited %s for %d requests", s.waited, fake.Requests())
		}
	})
}

func TestUnknownIDs(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		for id := range 10_000 {
			s.Decode(t.Context(), &kgo.Record{Topic: "t", Key: framed(id+10, "").Value})
		}
		if fake.Requests() > missBurst+1 {
			t.Errorf("%d requests", fake.Requests())
		}
		time.AfterFunc(moment/2, func() { fake.Add("t-value", sr.TypeAvro, `"long"`) })
		if err := read(t, s, 2); err != nil {
			t.Errorf("a value whose schema reaches the registry late: %v", err)
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		for range 6 {
			id := fake.Add("s", sr.TypeAvro, `"int"`+strings.Repeat(" ", schemadef.MaxSchemaBytes-5))
			if err := read(t, s, id); err != nil {
				t.Fatal(err)
			}
		}
		if n := s.registry.cache.answers.Len(); n != maxCachedBytes/schemadef.MaxSchemaBytes {
			t.Errorf("%d schemas are cached", n)
		}
	})
}

func TestReferenceLimit(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		var id int
		for range schemadef.MaxReferences { // each version refers to the one before
			id = fake.Add("t-value", sr.TypeAvro, `"int"`, "t-value")
		}
		if err := read(t, s, id); err != nil {
			t.Error(err)
		}
		wantError(t, read(t, s, fake.Add("t-value", sr.TypeAvro, `"int"`, "t-value")), "more than 100 references")
	})
}

func TestWriterNeedsProofOfNoSubject(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		if encoder, err := s.Latest(t.Context(), "plain", Value, ""); encoder != nil || err != nil {
			t.Errorf("without a subject: %v, %v", encoder, err)
		}
		fake.Add("t-value", sr.TypeAvro, `"int"`, "gone")
		_, err := write(t, s, "", "1")
		wantError(t, err, `its reference "gone"`)
		for _, status := range []int{200, 302, 401, 403, 404, 500, 503} {
			time.Sleep(shortLifetime)
			fake.Fail(func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, fmt.Sprintf(`{"error_code":%d,"message":"ada:s3cret"}`, status), status)
			})
			_, err := s.Latest(t.Context(), "plain", Value, "")
			if err == nil || strings.Contains(err.Error(), "s3cret") {
				t.Errorf("status %d: %v", status, err)
			}
		}
	})
}

func TestMayUse(t *testing.T) {
	withClock(t, func(t *testing.T, fake *schemastest.Registry, s *Session) {
		s.MayUse = func(_ context.Context, topics []string) (bool, error) {
			return slices.Contains(topics, "my-q"), nil
		}
		for subject, want := range map[string]error{
			"t-key": nil, "my-q-value": nil, "my-q-shop.Order": nil, "shop.Order": nil,
			"pay-value": ErrDenied, "t-pay-value": ErrDenied, "pay-shop.Order": ErrDenied,
		} {
			id := fake.Add(subject, sr.TypeAvro, `"int"`)
			byGUID := Schema{GUID: fmt.Sprintf("00000000-0000-0000-0000-%012x", id), InHeader: true}
			_, err := s.Exact(t.Context(), "t", Value, byGUID)
			if !errors.Is(read(t, s, id), want) || !errors.Is(err, want) {
				t.Errorf("%s: read %v, write %v", subject, read(t, s, id), err)
			}
		}
	})
}
