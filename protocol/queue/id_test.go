package queue

import "testing"

func FuzzParseID(f *testing.F) {
	for _, text := range []string{"jobs/0@17", "jobs/0", "/0@1", "jobs/-1@1", "jobs/2147483648@1", "a/b/0@1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id, err := ParseID(text)
		if err != nil {
			return
		}
		if again, err := ParseID(id.String()); err != nil || again != id || id.Partition < 0 || id.Offset < 0 {
			t.Errorf("%q is %v, and then %v, %v", text, id, again, err)
		}
	})
}
