package coordinator

import (
	"context"
	"testing"

	"balsa/server/metadata"
	"balsa/server/queue/share"
)

var _ shareReporter = (*fakeShares)(nil)

func (f *fakeShares) Report(ctx context.Context, group string, partitions []metadata.TopicPartition) []ShareState {
	states := f.Describe(ctx, group, false, partitions)
	for i := range states {
		states[i].Report = "{}"
	}
	return states
}

func TestReleasedShareStatesLackOnlyTheReport(t *testing.T) {
	shares, partitions := newFakeShares(), []metadata.TopicPartition{{}}
	shares.Initialize(t.Context(), "g", share.Epoch{}, partitions)
	for want, s := range map[string]ShareStates{"{}": shares, "": struct{ ShareStates }{shares}} {
		got := reporterOf(s).Report(t.Context(), "g", partitions)[0]
		if got.Report != want || got.Lag != 10 || got.Decided != nil {
			t.Errorf("%T: %+v, want the report %q", s, got, want)
		}
	}
}
