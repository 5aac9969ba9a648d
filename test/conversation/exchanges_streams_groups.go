package conversation

import "github.com/twmb/franz-go/pkg/kmsg"

// streamsGroupExchanges are about groups of the streams protocol (KIP-1071). The application reads
// the topic "lines" and has a store.
func streamsGroupExchanges() []Exchange {
	lines := &place{}
	exchanges := append(newTopic("lines", 2, lines), streamsConfigs())
	exchanges = append(exchanges, oddStreamsExchanges()...)
	exchanges = append(exchanges, runningStreamsExchanges()...)
	exchanges = append(exchanges, streamsOffsetExchanges()...)
	exchanges = append(exchanges, streamsTransactionExchanges(lines)...)
	return append(exchanges, endingStreamsExchanges()...)
}

// streamsConfigs makes the group assign tasks at once, so that the answers do not depend on the
// clock.
func streamsConfigs() Exchange {
	return exchange("assignments at once", 1, kmsg.NewPtrIncrementalAlterConfigsRequest(),
		func(r *kmsg.IncrementalAlterConfigsRequest) {
			for _, group := range []string{"app", "odd"} {
				g := kmsg.NewIncrementalAlterConfigsRequestResource()
				g.ResourceType, g.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
				for _, name := range []string{"streams.initial.rebalance.delay.ms", "streams.assignment.interval.ms"} {
					c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
					c.Name, c.Value = name, ptr("0")
					g.Configs = append(g.Configs, c)
				}
				r.Resources = append(r.Resources, g)
			}
		})
}

type streamsRequest = kmsg.StreamsGroupHeartbeatRequest

// beat is a heartbeat of a member of the group app.
func beat(name, member string, epoch int32, change func(*streamsRequest)) Exchange {
	return exchange(name, 0, kmsg.NewPtrStreamsGroupHeartbeatRequest(), func(r *streamsRequest) {
		r.Group, r.MemberID, r.MemberEpoch, r.EndpointInformationEpoch = "app", member, epoch, 0
		if epoch == 0 {
			r.RebalanceTimeoutMillis, r.ProcessID, r.Topology = 30_000, ptr("process-"+member), countTopology()
			owns()(r)
		}
		if change != nil {
			change(r)
		}
	})
}

// owns says which tasks of the only subtopology a member has.
func owns(partitions ...int32) func(*streamsRequest) {
	return func(r *streamsRequest) {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		if len(partitions) > 0 {
			r.ActiveTasks = append(r.ActiveTasks, kmsg.TaskIDs{SubtopologyID: "0", Partitions: partitions})
		}
	}
}

func countTopology() *kmsg.StreamsGroupHeartbeatRequestTopology {
	s := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	s.SubtopologyID, s.SourceTopics = "0", []string{"lines"}
	s.StateChangelogTopics = []kmsg.TopicInfo{{Topic: "app-counts-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}
	return &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{s}}
}

func oddStreamsExchanges() []Exchange {
	first := func(change func(s *kmsg.StreamsGroupHeartbeatRequestTopologySubtopology)) func(*streamsRequest) {
		return func(r *streamsRequest) { change(&r.Topology.Subtopologies[0]) }
	}
	type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	var exchanges []Exchange
	for _, c := range []struct {
		name   string
		epoch  int32
		change func(*streamsRequest)
	}{
		{"no group", 0, func(r *streamsRequest) { r.Group = "" }},
		{"a blank member", 0, func(r *streamsRequest) { r.MemberID = " " }},
		{"an empty rack", 0, func(r *streamsRequest) { r.RackID = ptr("") }},
		{"a static member", 0, func(r *streamsRequest) {
			r.Group, r.InstanceID, r.Topology.Subtopologies[0].SourceTopics = "static", ptr("i"), []string{"nowhere"}
		}},
		{"no time to rebalance", 0, func(r *streamsRequest) { r.RebalanceTimeoutMillis = -1 }},
		{"no topology", 0, func(r *streamsRequest) { r.Topology = nil }},
		{"tasks from the start", 0, owns(0)},
		{"warm-up tasks", 0, func(r *streamsRequest) { r.WarmupTasks = []kmsg.TaskIDs{{SubtopologyID: "0"}} }},
		{"offsets of tasks", 0, func(r *streamsRequest) {
			r.Group, r.Topology.Subtopologies[0].SourceTopics = "offsets", []string{"nowhere"}
			r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Offset: 3}}
			r.TaskEndOffsets = r.TaskOffsets
		}},
		{"a regular expression", 0, first(func(s *subtopology) { s.SourceTopicRegex = []string{"l.*"} })},
		{"a changelog with partitions", 0, first(func(s *subtopology) { s.StateChangelogTopics[0].NumPartitions = 3 })},
		{"an internal topic", 0, first(func(s *subtopology) { s.SourceTopics = []string{"__consumer_offsets"} })},
		{"an invalid topic", 0, first(func(s *subtopology) { s.SourceTopics = []string{"a b"} })},
		{"a topic that nobody writes", 0, first(func(s *subtopology) { s.RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: "app-r"}} })},
		{"a loop", 0, first(func(s *subtopology) {
			s.SourceTopics, s.RepartitionSinkTopics = nil, []string{"app-r"}
			s.RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: "app-r"}}
		})},
		{"epoch -3", -3, nil},
		{"epoch -2", -2, nil},
		{"a topology later on", 3, func(r *streamsRequest) { r.Topology = countTopology() }},
		{"active tasks only", 3, func(r *streamsRequest) { r.ActiveTasks = []kmsg.TaskIDs{} }},
		{"leave an unknown group", -1, nil},
		{"go on in an unknown group", 3, nil},
	} {
		exchanges = append(exchanges, beat(c.name, "x", c.epoch, c.change))
	}
	return append(exchanges, beat("a missing topic", "x", 0, func(r *streamsRequest) {
		r.Group, r.Topology.Subtopologies[0].SourceTopics = "odd", []string{"nowhere"}
	}), describeStreams("describe a group without topics", "odd"))
}

func describeStreams(name string, groups ...string) Exchange {
	return exchange(name, 0, kmsg.NewPtrStreamsGroupDescribeRequest(), func(r *kmsg.StreamsGroupDescribeRequest) {
		r.Groups, r.IncludeAuthorizedOperations = groups, true
	})
}

// runningStreamsExchanges assign all tasks to one member, and then some of them to a second one.
func runningStreamsExchanges() []Exchange {
	exchanges := []Exchange{beat("the first member", "a", 0, nil)}
	// The coordinator is creating the internal topic. Creating it here too makes sure that it
	// exists before the next heartbeat.
	exchanges = append(exchanges, newTopic("app-counts-changelog", 2, &place{})...)
	return append(exchanges,
		beat("its tasks", "a", 2, owns()),
		beat("it has them", "a", 3, owns(0, 1)),
		beat("nothing new", "a", 3, nil),
		describeStreams("describe a group of one", "app"),
		beat("a task that is not there", "a", 3, owns(0, 7)),
		beat("an epoch of the future", "a", 9, nil),
		beat("an epoch of the past", "a", 1, owns(0)),
		beat("the epoch before", "a", 2, owns(0, 1)),
		beat("the epoch before, without tasks", "a", 2, nil),
		beat("another topology", "b", 0, func(r *streamsRequest) { r.Topology.Subtopologies[0].StateChangelogTopics = nil }),
		beat("a newer topology", "b", 0, func(r *streamsRequest) { r.Topology.Epoch = 1 }),
		beat("the second member", "b", 0, func(r *streamsRequest) {
			r.RackID, r.ClientTags = ptr("r"), []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "z"}}
		}),
		beat("the first one gives up", "a", 3, owns(0, 1)),
		describeStreams("describe a group in between", "app"),
		beat("the second one waits", "b", 4, owns()),
		beat("the first one has given up", "a", 3, owns(0)),
		beat("the second one's task", "b", 4, nil),
		beat("the second one has it", "b", 4, owns(1)),
		describeStreams("describe a group of two", "app", "nobody"),
		exchange("describe it with its topology", 1, kmsg.NewPtrStreamsGroupDescribeRequest(),
			func(r *kmsg.StreamsGroupDescribeRequest) {
				r.Groups, r.IncludeTopologyDescription = []string{"app", "nobody"}, true
			}),
		exchange("nothing new", 1, kmsg.NewPtrStreamsGroupHeartbeatRequest(), func(r *streamsRequest) {
			r.Group, r.MemberID, r.MemberEpoch, r.EndpointInformationEpoch = "app", "b", 4, 0
		}),
		exchange("list streams groups", 5, kmsg.NewPtrListGroupsRequest(), func(r *kmsg.ListGroupsRequest) {
			r.TypesFilter, r.StatesFilter = []string{"Streams"}, []string{"Stable"}
		}),
		exchange("describe it as a consumer group", 0, kmsg.NewPtrConsumerGroupDescribeRequest(),
			func(r *kmsg.ConsumerGroupDescribeRequest) {
				r.Groups = []string{"app"}
			}),
		exchange("describe it as a classic group", 6, kmsg.NewPtrDescribeGroupsRequest(),
			func(r *kmsg.DescribeGroupsRequest) {
				r.Groups = []string{"app"}
			}),
		exchange("join it as a classic member", 9, kmsg.NewPtrJoinGroupRequest(), func(r *kmsg.JoinGroupRequest) {
			r.Group, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis, r.ProtocolType = "app", 10_000, 10_000, "consumer"
			r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{}}}
		}),
		exchange("join it as a consumer", 1, kmsg.NewPtrConsumerGroupHeartbeatRequest(),
			func(r *kmsg.ConsumerGroupHeartbeatRequest) {
				r.Group, r.MemberID, r.RebalanceTimeoutMillis = "app", "c", 10_000
				r.SubscribedTopicNames, r.Topics = []string{"lines"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			}),
	)
}

func streamsOffsetExchanges() []Exchange {
	commit := func(name string, version int16, member string, epoch, partition int32) Exchange {
		return exchange(name, version, kmsg.NewPtrOffsetCommitRequest(), func(r *kmsg.OffsetCommitRequest) {
			r.Group, r.MemberID, r.Generation = "app", member, epoch
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset = partition, 5
			r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "lines", Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
		})
	}
	fetch := func(name string, member *string, epoch int32) Exchange {
		return exchange(name, 9, kmsg.NewPtrOffsetFetchRequest(), func(r *kmsg.OffsetFetchRequest) {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.MemberID, g.MemberEpoch = "app", member, epoch
			g.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "lines", Partitions: []int32{0, 1}}}
			r.Groups = append(r.Groups, g)
		})
	}
	return []Exchange{
		commit("commit", 9, "a", 4, 0),
		commit("commit in the epoch in which the task came", 9, "a", 3, 0),
		commit("commit in an earlier epoch", 9, "a", 2, 0),
		commit("commit for a task of another", 9, "a", 3, 1),
		commit("commit in a later epoch", 9, "a", 5, 0),
		commit("commit of a stranger", 9, "x", 4, 0),
		commit("commit of nobody", 9, "", -1, 0),
		commit("commit without member epochs", 8, "a", 4, 0),
		fetch("fetch offsets", ptr("a"), 4),
		fetch("fetch offsets in an earlier epoch", ptr("a"), 3),
		fetch("fetch offsets as a stranger", ptr("x"), 4),
		fetch("fetch offsets as nobody", nil, -1),
	}
}

// streamsTransactionExchanges commit in a transaction with an epoch that the member does not have.
func streamsTransactionExchanges(lines *place) []Exchange {
	p := &transactor{name: "app-a"}
	commit := func(version int16) Exchange {
		return later("a stale epoch", version, kmsg.NewPtrTxnOffsetCommitRequest(), func(r *kmsg.TxnOffsetCommitRequest) {
			r.TransactionalID, r.ProducerID, r.ProducerEpoch = p.name, p.id, p.epoch
			r.Group, r.MemberID, r.Generation = "app", "a", 2
			r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: "lines", TopicID: lines.id, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1),
			}}
		})
	}
	return []Exchange{p.begin("a producer"), commit(5), commit(6), p.end("abort", 5, false, nil)}
}

func endingStreamsExchanges() []Exchange {
	remove := func(name string) Exchange {
		return exchange(name, 2, kmsg.NewPtrDeleteGroupsRequest(), func(r *kmsg.DeleteGroupsRequest) {
			r.Groups = []string{"app"}
		})
	}
	forget := func(name string) Exchange {
		return exchange(name, 0, kmsg.NewPtrOffsetDeleteRequest(), func(r *kmsg.OffsetDeleteRequest) {
			r.Group = "app"
			r.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: "lines", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}}}
		})
	}
	return []Exchange{
		remove("delete a group with members"),
		forget("delete offsets that are needed"),
		beat("stop the application", "a", 4, func(r *streamsRequest) { r.ShutdownApplication = true }),
		beat("the others hear of it", "b", 4, nil),
		beat("leave", "a", -1, nil),
		beat("leave again", "a", -1, nil),
		beat("the last one leaves", "b", -1, nil),
		describeStreams("describe an empty group", "app"),
		forget("delete offsets"),
		remove("delete the group"),
		describeStreams("describe a deleted group", "app"),
	}
}

func streamsGroupDifferences() knownDifferences {
	return knownDifferences{
		exchanges: map[string]difference{
			"StreamsGroupHeartbeat v0: the epoch before":       {"a member that missed its last assignment gets it again", ""},
			"StreamsGroupDescribe v0: describe an empty group": {emptyWhy, `"AssignmentEpoch"`},
			"StreamsGroupHeartbeat v0: a static member":        {"streams groups have no static members here", ""},
			"StreamsGroupHeartbeat v0: warm-up tasks":          {"there are none here, so the message is another", ""},
		},
		everywhere: map[string]string{
			`"HeartbeatIntervalMillis":(100|5000)`: "while internal topics are being created, members are asked to come back sooner",
			`"AcceptableRecoveryLag":(-1|10000)`:   "there are no warm-up tasks, for which the lag matters",
		},
	}
}
