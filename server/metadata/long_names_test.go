package metadata

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
)

// TestLongNamesAreNotListed: names that are too long for clients do not make answers unreadable.
func TestLongNamesAreNotListed(t *testing.T) {
	w := newWorld(t, 1)
	fits, tooLong := strings.Repeat("f", protocol.MaxString), strings.Repeat("l", protocol.MaxString+1)
	value, rate := "1", 1.0
	for _, name := range []string{fits, tooLong} {
		w.apply([]Record{
			ConfigChanged{Scope: ScopeGroup, Group: name, Key: "share.delivery.count.limit", Value: &value},
			ConfigChanged{Scope: ScopeClientMetrics, Subscription: name, Key: "metrics", Value: &value},
			QuotaChanged{Entity: QuotaEntity{User: QuotaName{QuotaNamed, name}}, Key: QuotaProduceRate, Value: &rate},
		})
	}
	list := kmsg.NewPtrListConfigResourcesRequest()
	list.Version = 1
	list.ResourceTypes = []int8{int8(ScopeGroup), int8(ScopeClientMetrics)}
	if r := ListConfigResources(w.image, list).ConfigResources; len(r) != 2 || r[0].Name != fits || r[1].Name != fits {
		t.Errorf("%d resources", len(r))
	}
	quotas := DescribeClientQuotas(w.image, kmsg.NewPtrDescribeClientQuotasRequest())
	if len(quotas.Entries) != 1 || *quotas.Entries[0].Entity[0].Name != fits {
		t.Errorf("%d entities with quotas", len(quotas.Entries))
	}
}
