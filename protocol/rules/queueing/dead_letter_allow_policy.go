package queueing

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/jsonform"
)

const (
	// ExtrasConfig is the topic config that stores the SQS attributes of a queue, as JSON.
	ExtrasConfig = "sqs.attributes"
	// AllowAttribute is the SQS attribute that holds an AllowPolicy.
	AllowAttribute = "RedriveAllowPolicy"
)

// maxAllowedSources is how many queues an AllowPolicy can name.
const maxAllowedSources = 10

// The values of AllowPolicy.Permission.
const (
	allowAll = "allowAll"
	denyAll  = "denyAll"
	byQueue  = "byQueue"
)

// AllowPolicy says which queues may have their dead letters in a queue.
type AllowPolicy struct {
	Permission string   `json:"redrivePermission"`
	Sources    []string `json:"sourceQueueArns,omitempty"`
}

// ParseAllowPolicy reads the value of AllowAttribute. An empty one allows all queues.
func ParseAllowPolicy(value string) (AllowPolicy, error) {
	policy := AllowPolicy{Permission: allowAll}
	if value == "" {
		return policy, nil
	}
	err := json.Unmarshal([]byte(value), &policy, jsonform.Lenient)
	named := policy.Permission == byQueue
	known := named || policy.Permission == allowAll || policy.Permission == denyAll
	if err != nil || !known || named != (len(policy.Sources) > 0) || len(policy.Sources) > maxAllowedSources {
		return AllowPolicy{Permission: denyAll},
			fmt.Errorf(`want {"redrivePermission":"allowAll"}, denyAll, or byQueue with 1 to %d sourceQueueArns`, maxAllowedSources)
	}
	return policy, nil
}

// AllowPolicyOf returns the policy in the configs of a topic. An invalid policy allows no queue.
func AllowPolicyOf(configs map[string]string) AllowPolicy {
	var extras struct {
		Attributes map[string]string `json:"attributes"`
	}
	if text := configs[ExtrasConfig]; text != "" {
		_ = json.Unmarshal([]byte(text), &extras, jsonform.Partial) // any client can set it, in any form
	}
	policy, _ := ParseAllowPolicy(extras.Attributes[AllowAttribute])
	return policy
}

// Allows says whether the policy accepts the dead letters of a queue.
func (p AllowPolicy) Allows(queue string) bool {
	return p.Permission == allowAll || slices.ContainsFunc(p.Sources, func(arn string) bool {
		name, ok := QueueInARN(arn)
		return ok && name == queue
	})
}

// AllowsAny says whether the policy accepts the dead letters of at least one queue.
func (p AllowPolicy) AllowsAny() bool { return p.Permission != denyAll }

// QueueInARN returns the name of the queue that an ARN of SQS identifies.
func QueueInARN(arn string) (name string, ok bool) {
	parts := strings.Split(arn, ":")
	if len(parts) != 6 || parts[0] != "arn" || parts[2] != "sqs" || parts[5] == "" {
		return "", false
	}
	return parts[5], true
}
