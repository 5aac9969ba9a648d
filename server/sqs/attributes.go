package sqs

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"balsa/internal/jsonform"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// Names of queue attributes.
const (
	attrVisibility    = "VisibilityTimeout"
	attrRetention     = "MessageRetentionPeriod"
	attrDelay         = "DelaySeconds"
	attrMaxSize       = "MaximumMessageSize"
	attrWait          = "ReceiveMessageWaitTimeSeconds"
	attrRedrive       = "RedrivePolicy"
	attrRedriveAllow  = queueing.AllowAttribute
	attrSSE           = "SqsManagedSseEnabled"
	attrKeyReuse      = "KmsDataKeyReusePeriodSeconds"
	attrVisible       = "ApproximateNumberOfMessages"
	attrNotVisible    = "ApproximateNumberOfMessagesNotVisible"
	attrDelayed       = "ApproximateNumberOfMessagesDelayed"
	attrCreated       = "CreatedTimestamp"
	attrLastModified  = "LastModifiedTimestamp"
	attrARN           = "QueueArn"
	attrAll           = "All"
	maxMessageBytes   = 1 << 20
	maxReceiveCount   = 1000
	endlessDeliveries = queueing.SQSMaxDeliveries
)

// number is a queue attribute that is a whole number.
type number struct{ least, most, initial int }

// numbers has the attributes that are numbers, with the limits and defaults of SQS.
var numbers = map[string]number{
	attrVisibility: {0, 43_200, queueing.SQSVisibilitySeconds},
	attrRetention:  {60, 1_209_600, queueing.SQSRetentionSeconds},
	attrDelay:      {0, 900, 0},
	attrMaxSize:    {1024, maxMessageBytes, maxMessageBytes},
	attrWait:       {0, 20, 0},
}

// change is what queue attributes mean for a queue: its configs, and the attributes that it has no
// config for.
type change struct {
	queue.Settings

	fifo       bool              // the queue is a FIFO queue
	attributes map[string]string // an empty value removes one
}

// errNotEncrypted is the answer to attrSSE without Config.DiskEncrypted.
var errNotEncrypted = wire.InvalidAttributeValue.With(`%s "true": balsa does not encrypt messages on disk. Set this attribute to false `+
	`(in Terraform: sqs_managed_sse_enabled), or encrypt the disks of all nodes and then set their sqs-disk-encrypted`, attrSSE)

// changeOf translates the attributes of a request for a queue.
func (h *Handler) changeOf(name string, attributes map[string]string) (change, *wire.Error) {
	c := change{queue.Settings{Topic: map[string]string{}, Group: map[string]string{}}, IsFifo(name), map[string]string{}}
	for name, value := range attributes {
		if err := c.set(name, value); err != nil {
			return c, err
		}
	}
	if c.attributes[attrSSE] == "true" && !h.config.DiskEncrypted {
		return c, errNotEncrypted
	}
	return c, nil
}

func (c *change) set(name, value string) *wire.Error {
	if limits, ok := numbers[name]; ok {
		n, err := strconv.Atoi(value)
		if err != nil || n < limits.least || n > limits.most {
			return wire.InvalidAttributeValue.With("%s %q: must be a whole number from %d to %d", name, value, limits.least, limits.most)
		}
		c.setNumber(name, n)
		return nil
	}
	if config, ok := ownConfigOf(name); ok {
		return c.setOwn(name, value, config)
	}
	switch name {
	case attrRedrive:
		return c.setRedrive(value)
	case attrRedriveAllow:
		if _, err := queueing.ParseAllowPolicy(value); err != nil {
			return wire.InvalidParameterValue.With("Value %s for parameter RedriveAllowPolicy is invalid. Reason: %v.", value, err)
		}
		c.attributes[name] = value
	case attrFifo, attrContentBased, attrScope, attrThroughput:
		return c.setFifo(name, value)
	case attrSSE:
		yes, err := strconv.ParseBool(value)
		if err != nil {
			return wire.InvalidAttributeValue.With("%s %.100q: must be true or false", name, value)
		}
		c.attributes[name] = strconv.FormatBool(yes)
	case attrKeyReuse: // Terraform sets it without a key, and then it promises nothing
		if n, err := strconv.Atoi(value); err != nil || n < 60 || n > 86_400 {
			return wire.InvalidAttributeValue.With("%s %.100q: must be a whole number from 60 to 86400", name, value)
		}
		c.attributes[name] = value
	case "Policy", "KmsMasterKeyId":
		if value != "" {
			return wire.InvalidAttributeValue.With("%s cannot be set: rights are ACLs here (`balsa acl`), and keys belong to the disk", name)
		}
	default:
		return wire.InvalidAttributeName.With("Unknown Attribute %s.", name)
	}
	return nil
}

func (c *change) setNumber(name string, n int) {
	switch name {
	case attrVisibility:
		// The shortest lock of a group is a second. With 0, ReceiveMessage releases its messages.
		c.Group[queue.ConfigVisibility], c.attributes[name] = strconv.Itoa(1000*max(n, 1)), ""
		if n == 0 {
			c.attributes[name] = "0"
		}
	case attrRetention:
		c.Topic[queue.ConfigCleanupPolicy] = queue.AckPolicy + ",delete"
		c.Topic[queue.ConfigRetention] = strconv.Itoa(1000 * n)
	case attrDelay:
		c.Topic[queue.ConfigDelay] = strconv.Itoa(1000 * n)
	default:
		c.attributes[name] = strconv.Itoa(n)
	}
}

// redrivePolicy is the value of RedrivePolicy. The SDKs' users write the count as number or text.
type redrivePolicy struct {
	Target string          `json:"deadLetterTargetArn"`
	Count  jsonform.Number `json:"maxReceiveCount"`
}

// setRedrive sets the group's dead-letter topic and its limit of deliveries. An empty policy removes
// both.
func (c *change) setRedrive(value string) *wire.Error {
	if value == "" || value == "{}" {
		c.Group[queue.ConfigDeadLetters], c.Group[queue.ConfigMaxDeliveries] = "", strconv.Itoa(endlessDeliveries)
		return nil
	}
	var policy redrivePolicy
	if err := json.Unmarshal([]byte(value), &policy, jsonform.Lenient); err != nil {
		return wire.InvalidParameterValue.With("Value %s for parameter RedrivePolicy is invalid. Reason: Redrive policy is not a valid JSON map.", value)
	}
	target, ok := queueing.QueueInARN(policy.Target)
	if !ok {
		return wire.InvalidParameterValue.With("Value %s for parameter RedrivePolicy is invalid. Reason: deadLetterTargetArn must be the ARN of a queue, such as %sNAME.", value, arnPrefix)
	}
	n, err := strconv.Atoi(policy.Count.String())
	if err != nil || n < 1 || n > maxReceiveCount {
		return wire.InvalidParameterValue.With("Value %s for parameter RedrivePolicy is invalid. Reason: Invalid value for maxReceiveCount: %s, valid values are from 1 to %d both inclusive.",
			value, policy.Count, maxReceiveCount)
	}
	c.Group[queue.ConfigDeadLetters], c.Group[queue.ConfigMaxDeliveries] = target, strconv.Itoa(n)
	return nil
}

// withDefaults returns the change for a new queue: attributes that it does not set get SQS's
// defaults, which differ from those of the broker.
func (c change) withDefaults() change {
	all := change{queue.Settings{Topic: map[string]string{}, Group: map[string]string{}}, c.fifo, map[string]string{}}
	_ = all.setRedrive("") // cannot fail
	for name, n := range numbers {
		if name == attrVisibility || name == attrRetention {
			all.setNumber(name, n.initial)
		}
	}
	all.Group[queue.ConfigMaxInFlight] = strconv.Itoa(queueing.SQSMaxInFlight)
	maps.Copy(all.Topic, c.Topic)
	maps.DeleteFunc(all.Topic, func(_, value string) bool { return value == "" })
	maps.Copy(all.Group, c.Group)
	return all
}

// agrees says whether a queue has everything that the change would set.
func (c *change) agrees(s queue.Settings, x Extras) bool {
	if c.fifo && !worksAsFifo(s) {
		return false
	}
	for name, value := range c.Topic {
		if effective(name, s.Topic[name]) != effective(name, value) {
			return false
		}
	}
	for name, value := range c.Group {
		if effective(name, s.Group[name]) != effective(name, value) {
			return false
		}
	}
	for name, value := range c.attributes {
		if name == attrVisibility && x.Attributes[name] != value || name != attrVisibility && x.attribute(name) != value {
			return false
		}
	}
	return true
}

// configured returns the attributes that follow from a queue's configs.
func configured(name string, s queue.Settings, x Extras) map[string]string {
	attributes := map[string]string{attrARN: arnPrefix + name, attrSSE: "false"}
	for known, n := range numbers {
		attributes[known] = strconv.Itoa(n.initial)
	}
	maps.Copy(attributes, x.Attributes)
	attributes[attrVisibility], attributes[attrDelay] = seconds(s.Group[queue.ConfigVisibility]), seconds(s.Topic[queue.ConfigDelay])
	if x.hidesNothing(s.Group[queue.ConfigVisibility]) {
		attributes[attrVisibility] = "0"
	}
	switch {
	case s.PolicyTTL != "":
		attributes[attrRetention] = seconds(s.PolicyTTL)
	case strings.Contains(s.Topic[queue.ConfigCleanupPolicy], "delete") && s.Topic[queue.ConfigRetention] != "-1":
		attributes[attrRetention] = seconds(s.Topic[queue.ConfigRetention])
	default:
		delete(attributes, attrRetention) // the queue keeps its messages for as long as it takes
	}
	if target := s.Group[queue.ConfigDeadLetters]; target != "" {
		attributes[attrRedrive] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%s}`, arnPrefix+target, s.Group[queue.ConfigMaxDeliveries])
	}
	if IsFifo(name) {
		addFifo(attributes, s, x)
	}
	if x.Created > 0 {
		attributes[attrCreated], attributes[attrLastModified] = strconv.FormatInt(x.Created, 10), strconv.FormatInt(x.Modified, 10)
	}
	return attributes
}

// seconds converts a config in milliseconds.
func seconds(millis string) string {
	n, _ := strconv.ParseInt(millis, 10, 64) // the broker has checked it
	return strconv.FormatInt(n/1000, 10)
}

// knownAttribute says whether clients may ask for an attribute of a queue.
func knownAttribute(name string) bool {
	_, isNumber := numbers[name]
	_, isOwn := ownConfigOf(name)
	return isNumber || isOwn || slices.Contains([]string{
		attrAll, attrARN, attrCreated, attrLastModified, attrVisible, attrNotVisible, attrDelayed, attrRedrive, attrRedriveAllow, attrSSE,
		attrFifo, attrContentBased, attrScope, attrThroughput, "Policy", "KmsMasterKeyId", attrKeyReuse,
	}, name)
}
