package daemon

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"balsa/server/config"
)

// Wurstmeister's image creates the topics in KAFKA_CREATE_TOPICS. Kafka itself has no such configs.
const createTopicsKey, separatorKey = "create.topics", "create.topics.separator"

// KafkaTopics translates KAFKA_CREATE_TOPICS, whose items are NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY].
// The notes name the parts that it leaves out. Outside the image it returns nothing.
func KafkaTopics(environ []string, c *config.Config) (entries []Entry, notes []string) {
	if !InImage(environ) {
		return nil, nil
	}
	k := parseKafkaVariables(environ, false)
	place, separator := k.variable(createTopicsKey), ","
	for _, entry := range environ { // k lacks a separator that is white space
		if value, ok := strings.CutPrefix(entry, k.variable(separatorKey)+"="); ok && value != "" {
			separator = value
		}
	}
	for item := range strings.FieldsSeq(strings.ReplaceAll(k.unread[createTopicsKey], separator, " ")) {
		parts := strings.Split(item, ":")
		if len(parts) < 3 || len(parts) > 4 || slices.Contains(parts[:3], "") {
			notes = append(notes, fmt.Sprintf("%s: %q is not NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]", place, item))
			continue
		}
		words := []string{parts[0], "--partitions=" + parts[1]}
		if replicas, _ := strconv.Atoi(parts[2]); replicas > max(1, len(c.Peers)) {
			notes = append(notes, fmt.Sprintf("%s: topic %s gets the default number of replicas: "+
				"%d are more than the nodes in the settings", place, parts[0], replicas))
		} else {
			words = append(words, "--replicas="+parts[2])
		}
		if len(parts) == 4 && parts[3] != "" {
			words = append(words, "--config=cleanup.policy="+parts[3])
		}
		entries = append(entries, Entry{Words: words, Place: place})
	}
	return entries, notes
}
