package conversation

// difference explains why balsa's answer to an exchange differs from Kafka's. Only the lines that
// match the pattern may differ; without a pattern, all.
type difference struct{ why, lines string }

const (
	apiLines = `"ApiKey":(71|72|8[0-7]|9[34]),`
	apiWhy   = "client telemetry (71, 72) is served, and what KRaft's controllers and the coordinators of share groups say to each other does not exist here; neither do descriptions of topologies (93)"

	// laterConfigs are the topic configs that Kafka 4.4 has added. balsa shows them only if they are set.
	laterConfigs = `"(errors\.deadletterqueue\.group\.enable|max\.decompressed\.message\.bytes|(log\.)?remote\.copy\.lag\.[a-z]*)"|`

	topicLines = laterConfigs + `"(queue\.[a-z.]*|flush\.(messages|ms)|log\.flush\..*|min\.insync\.replicas|(log\.)?segment\.(bytes|ms|jitter\.ms)|` +
		`(log\.)?retention\.(ms|hours)|log\.roll\..*)","Value"|^\],"ConfigType"`
	offsetsLines = `"Name":"__(consumer_offsets|transaction_state)"`
	emptyWhy     = "an empty group keeps the epoch of its last assignment here, because no member asks for a new one"
	offsetsWhy   = "Kafka creates its topic of offsets when the first group needs it, here it is there from the start"

	topicWhy = "records are fsynced before they are acknowledged by default; Kafka counts some values in hours, too, and has no queues; it was recorded with static configs"
)

// differences are the exchanges to which balsa's answer differs from Kafka's.
func differences() map[string]difference {
	const featureLines = `"(archive|balsa|eligible\.leader\.replicas|kraft|metadata|mirror|queue|registry|security|` +
		`share)\.version"`
	d := map[string]difference{
		"ApiVersions v0: ApiVersions":                              {apiWhy, apiLines},
		"ApiVersions v1: ApiVersions":                              {apiWhy, apiLines},
		"ApiVersions v2: ApiVersions":                              {apiWhy, apiLines},
		"ApiVersions v3: ApiVersions":                              {apiWhy, apiLines + "|" + featureLines},
		"ApiVersions v4: ApiVersions":                              {apiWhy, apiLines + "|" + featureLines},
		"ApiVersions v5: ApiVersions":                              {apiWhy, apiLines + "|" + featureLines},
		"ApiVersions v5: ApiVersions for this node":                {apiWhy, apiLines + "|" + featureLines},
		"ApiVersions v4: features after a change":                  {apiWhy, apiLines + "|" + featureLines},
		"UpdateFeatures v2: kraft.version":                         {"there is no KRaft", ""},
		"AlterClientQuotas v1: not a number":                       {"Kafka accepts it, and cannot measure by it", ""},
		"AlterClientQuotas v1: address and user":                   {"a space that Kafka forgot", ""},
		"ListConfigResources v1: ListConfigResources of all types": {offsetsWhy, offsetsLines},
		"ListConfigResources v1: ListConfigResources of topics":    {offsetsWhy, offsetsLines},
		"CreateTopics v7: with configs":                            {topicWhy, laterConfigs + `"Name":"(queue\.|flush\.|min\.insync\.replicas|segment\.bytes)`},
		"DescribeConfigs v4: DescribeConfigs of a topic":           {topicWhy, topicLines},
		"DescribeConfigs v4: after IncrementalAlterConfigs":        {topicWhy, topicLines},
		"DescribeConfigs v4: topic after changes of brokers":       {topicWhy, topicLines},
		"DescribeConfigs v4: DescribeConfigs of a missing topic":   {"Kafka's message is empty", ""},
		"DescribeConfigs v4: DescribeConfigs of an unknown type":   {"Kafka's message is about its log", ""},
		"IncrementalAlterConfigs v1: set cleanup.policy=shred":     {"a topic may be a queue here", ""},
		"IncrementalAlterConfigs v1: unknown operation":            {"Kafka answers UNKNOWN_SERVER_ERROR", ""},
		"IncrementalAlterConfigs v1: unknown broker config":        {"Kafka keeps configs that nobody knows, for plugins", ""},
		"IncrementalAlterConfigs v1: unregistered broker":          {"here any broker can be asked about any broker's configs", ""},
		"IncrementalAlterConfigs v1: group config, out of bounds":  {"bounds of groups are wider and not configurable", ""},
		"DescribeConfigs v4: DescribeConfigs of a group":           {"dead letters have other defaults, the order by key is ours, and streams have one assignor", `"(errors\.deadletterqueue\..*|share\.ordering|(group\.)?streams\.(assignor|rack).*)"|^\],"ConfigType"`},
		"DescribeConfigs v4: DescribeConfigs of a broker":          {"Kafka has 340 configs of brokers; here are those that mean something, and those that programs set", ""},
		"DescribeConfigs v4: DescribeConfigs of all brokers":       {"Kafka sets min.insync.replicas because of its eligible leader replicas", ""},
		"DescribeConfigs v4: all brokers after changes":            {"as before", `"min\.insync\.replicas"|^\],"ConfigType"`},
		"AlterConfigs v2: AlterConfigs of all brokers":             {"as before", ""},
		"AlterConfigs v2: AlterConfigs of all brokers, back":       {"as before", ""},
		"DescribeConfigs v4: broker after changes":                 {"other defaults", `"(max\.connections(\.per\.ip)?|log\.retention\.(ms|minutes|hours))"`},
		"DescribeConfigs v4: broker after AlterConfigs":            {"other defaults, and with them other synonyms", ""},
	}
	for _, name := range []string{"lower, safe", "lower, unsafe", "too low", "higher", "off"} {
		d["UpdateFeatures v2: metadata.version "+name] = difference{"the message names a later level, of KRaft's records", ""}
	}
	for _, config := range []string{"message.format.version=3.0", "message.downconversion.enable=true"} {
		d["IncrementalAlterConfigs v1: set "+config] = difference{"the topic configs of Kafka 3 are accepted here", ""}
	}
	return d
}
