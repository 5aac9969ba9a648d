package metadata

import "net/netip"

// QuotaBucket is a quota together with the clients that use it up. These are all clients with the
// given User and ClientID. An empty one stands for any.
type QuotaBucket struct {
	Limit          float64
	User, ClientID string
}

// ClientQuota returns the quota that applies to a client. key names the quota, such as
// QuotaProduceRate. ok is false if the client has none. Of all matching entities with this quota,
// the most specific one counts, in Kafka's order (KIP-55): users before client ids, names before
// defaults. It runs for every request of a cluster with quotas, so it allocates nothing.
func (img *Image) ClientQuota(key, user, clientID string) (b QuotaBucket, ok bool) {
	byUser, byDefaultUser := QuotaName{QuotaNamed, user}, QuotaName{Match: QuotaDefault}
	byClient, byDefaultClient := QuotaName{QuotaNamed, clientID}, QuotaName{Match: QuotaDefault}
	for _, e := range [...]QuotaEntity{
		{User: byUser, ClientID: byClient},
		{User: byUser, ClientID: byDefaultClient},
		{User: byUser},
		{User: byDefaultUser, ClientID: byClient},
		{User: byDefaultUser, ClientID: byDefaultClient},
		{User: byDefaultUser},
		{ClientID: byClient},
		{ClientID: byDefaultClient},
	} {
		limit, set := img.Quotas[e][key]
		if !set {
			continue
		}
		b.Limit = limit
		// Under a default entity, every name has the full quota for itself.
		if e.User.Match != QuotaUnbound {
			b.User = user
		}
		if e.ClientID.Match != QuotaUnbound {
			b.ClientID = clientID
		}
		return b, true
	}
	return QuotaBucket{}, false
}

// ConnectionQuota returns the allowed number of new connections per second from an address. ok is
// false if it has no quota.
func (img *Image) ConnectionQuota(ip string) (limit float64, ok bool) {
	if client, err := netip.ParseAddr(ip); err == nil {
		// An address has many spellings, and entities keep theirs. The lowest limit counts.
		for entity, quotas := range img.Quotas {
			if entity.IP.Match != QuotaNamed {
				continue
			}
			address, _ := netip.ParseAddr(entity.IP.Name)
			n, set := quotas[QuotaConnectionRate]
			if set && address.Unmap().WithZone("") == client.Unmap().WithZone("") && (!ok || n < limit) {
				limit, ok = n, true
			}
		}
	}
	if !ok {
		limit, ok = img.Quotas[QuotaEntity{IP: QuotaName{Match: QuotaDefault}}][QuotaConnectionRate]
	}
	return limit, ok
}
