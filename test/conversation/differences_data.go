package conversation

// knownDifferences has the intended differences of a conversation, with their reasons.
type knownDifferences struct {
	exchanges map[string]difference // by title
	// everywhere has patterns of lines that are left out of every answer, with the reasons.
	everywhere map[string]string
}

const (
	strictWhy = "Kafka fails on it with UNKNOWN_SERVER_ERROR"
	onceWhy   = "what is asked for twice is answered once"
)

func produceDifferences() knownDifferences {
	repeated := difference{"Kafka gives a timestamp of the stored batch as the time of appending, also where records have their producer's", ""}
	return knownDifferences{
		exchanges: map[string]difference{
			"Produce v11: first batch again":       repeated,
			"Produce v11: first batch again, late": repeated,
			"Produce v11: third batch again":       repeated,
		},
		everywhere: refusedBatches(),
	}
}

func refusedBatches() map[string]string {
	return map[string]string{
		`"LogStartOffset":(-1|0),"ErrorRecords":null,"ErrorMessage":(null|"[^"]*")`: "errors have a text here, and no log start offset, which clients do not look at then",
	}
}

func fetchDifferences() knownDifferences {
	strict := difference{strictWhy, ""}
	return knownDifferences{
		exchanges: map[string]difference{
			"Fetch v11: -1 bytes of a partition": strict,
			"Fetch v11: -1 bytes in all":         strict,
			"Fetch v12: isolation level 2":       strict,
			"Fetch v17: isolation level 2":       strict,
			"Fetch v12: a debugging consumer":    {"Kafka closes the connection", ""},
		},
		everywhere: map[string]string{`"AbortedTransactions":(null|\[\])`: "no list and an empty one are the same to clients"},
	}
}

func positionDifferences() knownDifferences {
	return knownDifferences{exchanges: map[string]difference{"ListOffsets v6: isolation level 2": {strictWhy, ""}}}
}

func offsetDifferences() knownDifferences {
	return knownDifferences{exchanges: map[string]difference{
		"OffsetFetch v7: the same partition twice":  {onceWhy, ""},
		"OffsetFetch v9: the same partition twice":  {onceWhy, ""},
		"OffsetFetch v10: the same partition twice": {onceWhy, ""},
	}}
}

func transactionDifferences() knownDifferences {
	produce := produceDifferences().exchanges
	return knownDifferences{
		exchanges: map[string]difference{
			"Produce v12: new: write again":                 produce["Produce v11: first batch again"],
			"DescribeTransactions v0: open: the same twice": {onceWhy, ""},
		},
		everywhere: refusedBatches(),
	}
}

func groupDifferences() knownDifferences {
	return knownDifferences{everywhere: map[string]string{
		`\n \{"Group":"odd",.*`: "Kafka remembers a group for a while that nobody could join",
	}}
}
