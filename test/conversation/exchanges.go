package conversation

import "github.com/twmb/franz-go/pkg/kmsg"

// Exchanges returns the conversation. The answers depend on earlier exchanges, so add new exchanges
// at the end of their part.
func Exchanges() []Exchange {
	var all []Exchange
	for _, part := range [][]Exchange{
		versionExchanges(), saslExchanges(), aclExchanges(), tokenExchanges(), scramExchanges(), telemetryExchanges(),
		topicConfigExchanges(), brokerConfigExchanges(),
		otherConfigExchanges(), quotaExchanges(), featureExchanges(), replicaExchanges(), streamsExchanges(),
	} {
		all = append(all, part...)
	}
	return all
}

func exchange[R kmsg.Request](name string, version int16, req R, fill func(R)) Exchange {
	if fill != nil {
		fill(req)
	}
	return Exchange{Name: name, Request: req, Version: version}
}

func reconnect(t Exchange) Exchange {
	t.Reconnect = true
	return t
}

func ptr[T any](v T) *T { return &v }

func versionExchanges() []Exchange {
	named := func(r *kmsg.ApiVersionsRequest) {
		r.ClientSoftwareName, r.ClientSoftwareVersion = "conversation", "1.0"
	}
	var ours *string
	target := func(name string, cluster func() *string, node int32) Exchange {
		return later("ApiVersions for "+name, 5, kmsg.NewPtrApiVersionsRequest(), func(r *kmsg.ApiVersionsRequest) {
			named(r)
			r.ClusterID, r.NodeID = cluster(), node
		})
	}
	this, none := func() *string { return ours }, func() *string { return nil }
	other := func() *string { return ptr("other") }
	learn := keep(exchange("the id of the cluster", 0, kmsg.NewPtrDescribeClusterRequest(), nil),
		func(r *kmsg.DescribeClusterResponse) { ours = &r.ClusterID })
	learn.Setup = true
	exchanges := []Exchange{
		learn, target("this node", this, 1), target("another node", this, 2), target("another cluster", other, 1),
		target("no node", this, -1), target("no cluster", none, 1),
	}
	for v := int16(0); v <= 5; v++ {
		exchanges = append(exchanges, exchange("ApiVersions", v, kmsg.NewPtrApiVersionsRequest(), named))
	}
	return append(exchanges,
		exchange("ApiVersions, bad software name", 3, kmsg.NewPtrApiVersionsRequest(),
			func(r *kmsg.ApiVersionsRequest) {
				r.ClientSoftwareName, r.ClientSoftwareVersion = "not a name!", "1.0"
			}),
		exchange("ApiVersions of the future", 6, kmsg.NewPtrApiVersionsRequest(), named),
	)
}

// A broker without SASL refuses the handshake, but keeps the connection.
func saslExchanges() []Exchange {
	plain := func(r *kmsg.SASLHandshakeRequest) { r.Mechanism = "PLAIN" }
	var exchanges []Exchange
	for v := int16(0); v <= 1; v++ {
		exchanges = append(exchanges, reconnect(exchange("SaslHandshake", v, kmsg.NewPtrSASLHandshakeRequest(), plain)))
	}
	for v := int16(0); v <= 2; v++ {
		exchanges = append(exchanges,
			reconnect(exchange("SaslAuthenticate", v, kmsg.NewPtrSASLAuthenticateRequest(),
				func(r *kmsg.SASLAuthenticateRequest) {
					r.SASLAuthBytes = []byte("\x00user\x00password")
				})))
	}
	return exchanges
}

func aclExchanges() []Exchange {
	var exchanges []Exchange
	for v := int16(1); v <= 3; v++ {
		exchanges = append(exchanges,
			exchange("DescribeAcls", v, kmsg.NewPtrDescribeACLsRequest(), func(r *kmsg.DescribeACLsRequest) {
				r.ResourceType, r.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
				r.Operation, r.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
			}),
			exchange("CreateAcls", v, kmsg.NewPtrCreateACLsRequest(), func(r *kmsg.CreateACLsRequest) {
				c := kmsg.NewCreateACLsRequestCreation()
				c.ResourceType, c.ResourceName, c.ResourcePatternType = kmsg.ACLResourceTypeTopic, "t", kmsg.ACLResourcePatternTypeLiteral
				c.Principal, c.Host, c.Operation, c.PermissionType = "User:u", "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
				r.Creations = append(r.Creations, c, c)
			}),
			exchange("DeleteAcls", v, kmsg.NewPtrDeleteACLsRequest(), func(r *kmsg.DeleteACLsRequest) {
				f := kmsg.NewDeleteACLsRequestFilter()
				f.ResourceType, f.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
				f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
				r.Filters = append(r.Filters, f, f)
			}),
		)
	}
	return exchanges
}

func tokenExchanges() []Exchange {
	var exchanges []Exchange
	for v := int16(1); v <= 3; v++ {
		exchanges = append(exchanges,
			exchange("CreateDelegationToken", v, kmsg.NewPtrCreateDelegationTokenRequest(),
				func(r *kmsg.CreateDelegationTokenRequest) {
					r.MaxLifetimeMillis = -1
				}),
			exchange("DescribeDelegationToken", v, kmsg.NewPtrDescribeDelegationTokenRequest(), nil),
		)
		if v <= 2 {
			exchanges = append(exchanges,
				exchange("RenewDelegationToken", v, kmsg.NewPtrRenewDelegationTokenRequest(),
					func(r *kmsg.RenewDelegationTokenRequest) {
						r.HMAC = []byte("none")
					}),
				exchange("ExpireDelegationToken", v, kmsg.NewPtrExpireDelegationTokenRequest(),
					func(r *kmsg.ExpireDelegationTokenRequest) {
						r.HMAC = []byte("none")
					}),
			)
		}
	}
	return append(exchanges, exchange("CreateDelegationToken for somebody else", 3,
		kmsg.NewPtrCreateDelegationTokenRequest(), func(r *kmsg.CreateDelegationTokenRequest) {
			r.OwnerPrincipalType, r.OwnerPrincipalName, r.MaxLifetimeMillis = ptr("User"), ptr("alice"), -1
		}))
}

func scramExchanges() []Exchange {
	describe := func(name string, users ...string) Exchange {
		return exchange(name, 0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(),
			func(r *kmsg.DescribeUserSCRAMCredentialsRequest) {
				for _, u := range users {
					r.Users = append(r.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: u})
				}
			})
	}
	upsert := func(user string, mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
		u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		u.Name, u.Mechanism, u.Iterations, u.Salt, u.SaltedPassword = user, mechanism, iterations, []byte("salt"), make([]byte, 32)
		return u
	}
	return []Exchange{
		describe("DescribeUserScramCredentials of all"),
		describe("DescribeUserScramCredentials of some", "alice", "bob", "alice"),
		describe("DescribeUserScramCredentials of nobody", ""),
		exchange("AlterUserScramCredentials, refused", 0, kmsg.NewPtrAlterUserSCRAMCredentialsRequest(),
			func(r *kmsg.AlterUserSCRAMCredentialsRequest) {
				r.Upsertions = append(r.Upsertions,
					upsert("weak", 1, 100), upsert("strange", 9, 8192), upsert("", 1, 8192), upsert("strong", 1, 1<<20))
				r.Deletions = append(r.Deletions,
					kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: "nobody", Mechanism: 1},
					kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: "somebody", Mechanism: 0})
			}),
		exchange("AlterUserScramCredentials, twice the same", 0, kmsg.NewPtrAlterUserSCRAMCredentialsRequest(),
			func(r *kmsg.AlterUserSCRAMCredentialsRequest) {
				r.Upsertions = append(r.Upsertions, upsert("alice", 1, 8192), upsert("alice", 1, 8192))
			}),
	}
}

func telemetryExchanges() []Exchange {
	return []Exchange{
		exchange("GetTelemetrySubscriptions", 0, kmsg.NewPtrGetTelemetrySubscriptionsRequest(),
			func(r *kmsg.GetTelemetrySubscriptionsRequest) {
				r.ClientInstanceID = [16]byte{1, 2, 3}
			}),
		exchange("PushTelemetry with another subscription", 0, kmsg.NewPtrPushTelemetryRequest(),
			func(r *kmsg.PushTelemetryRequest) {
				r.ClientInstanceID, r.SubscriptionID = [16]byte{1, 2, 3}, 12345
			}),
		exchange("PushTelemetry without an instance", 0, kmsg.NewPtrPushTelemetryRequest(), nil),
		exchange("PushTelemetry of an unknown instance", 0, kmsg.NewPtrPushTelemetryRequest(),
			func(r *kmsg.PushTelemetryRequest) {
				r.ClientInstanceID = [16]byte{9, 9}
			}),
		exchange("GetTelemetrySubscriptions too early", 0, kmsg.NewPtrGetTelemetrySubscriptionsRequest(),
			func(r *kmsg.GetTelemetrySubscriptionsRequest) {
				r.ClientInstanceID = [16]byte{1, 2, 3}
			}),
	}
}

func replicaExchanges() []Exchange {
	move := func(v int16) Exchange {
		return exchange("AlterReplicaLogDirs", v, kmsg.NewPtrAlterReplicaLogDirsRequest(),
			func(r *kmsg.AlterReplicaLogDirsRequest) {
				d := kmsg.NewAlterReplicaLogDirsRequestDir()
				d.Dir = "/elsewhere"
				for _, topic := range []string{"configured", "missing"} {
					t := kmsg.NewAlterReplicaLogDirsRequestDirTopic()
					t.Topic, t.Partitions = topic, []int32{0, 7}
					d.Topics = append(d.Topics, t)
				}
				r.Dirs = append(r.Dirs, d)
			})
	}
	return []Exchange{move(1), move(2)}
}

// Streams groups with the feature off.
func streamsExchanges() []Exchange {
	off := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	off.Feature, off.MaxVersionLevel, off.UpgradeType = "streams.version", 0, 2
	return []Exchange{
		exchange("streams groups off", 1, kmsg.NewPtrUpdateFeaturesRequest(), func(r *kmsg.UpdateFeaturesRequest) {
			r.FeatureUpdates, r.TimeoutMillis = append(r.FeatureUpdates, off), 10_000
		}),
		exchange("StreamsGroupDescribe", 0, kmsg.NewPtrStreamsGroupDescribeRequest(),
			func(r *kmsg.StreamsGroupDescribeRequest) {
				r.Groups = []string{"g", ""}
			}),
		exchange("StreamsGroupHeartbeat", 0, kmsg.NewPtrStreamsGroupHeartbeatRequest(),
			func(r *kmsg.StreamsGroupHeartbeatRequest) {
				r.Group, r.MemberID, r.MemberEpoch = "g", "m", 3
			}),
	}
}
