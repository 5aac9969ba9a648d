package conversation

func recordDifferences() knownDifferences {
	damaged := difference{"Kafka fails on it with UNKNOWN_SERVER_ERROR", ""}
	done := difference{"Kafka answers REQUEST_TIMED_OUT, and does it all the same", ""}
	return knownDifferences{
		exchanges: map[string]difference{
			"Produce v9: codec 5":           damaged,
			"Produce v9: gzip that is none": damaged,
			"Produce v9: magic 3":           {"Kafka takes it for damaged", ""},

			"CreateTopics v7: CreateTopics without time":                             done,
			"CreateTopics v7: CreateTopics with a negative timeout":                  done,
			"CreatePartitions v3: CreatePartitions without time":                     done,
			"ElectLeaders v2: ElectLeaders without time":                             done,
			"AlterPartitionAssignments v0: AlterPartitionReassignments without time": done,
			"DeleteTopics v5: DeleteTopics without time":                             done,
			"DescribeConfigs v4: DescribeConfigs of a topic, no names":               {topicWhy, topicLines},
			"DescribeConfigs v4: DescribeConfigs of a group, no names":               differences()["DescribeConfigs v4: DescribeConfigs of a group"],
		},
		everywhere: map[string]string{
			`"LogStartOffset":-?[0-9]+,`:    "refused batches have no log start offset here: clients do not look at it then",
			`"ErrorMessage":(null|"[^"]*")`: "errors say more, in other words",
			`"LogAppendTime":[1-9][0-9]*`:   "it is the time of the test",
		},
	}
}
