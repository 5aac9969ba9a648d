package metadata

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/tagged"
	"balsa/raft"
	"balsa/server/config"
)

// MaxPartitionsPerRequest is the number of partitions that one CreateTopics or CreatePartitions
// request may create, as in Kafka.
const MaxPartitionsPerRequest = 10_000

// MaxEntryBytes bounds the records of one request that adds something.
const MaxEntryBytes = 8 << 20

// maxRemovalBytes bounds the records of other requests. Whatever fits into the limits of package
// bounds can be removed at once.
const maxRemovalBytes = 64 << 20

// Decider answers controller requests on the leader of the metadata group. From an image and a
// request it makes records, and the response that is correct once the records are applied. It
// changes none of them. Everything else that it depends on is in its fields, so tests can fix it. It
// is not safe for concurrent use.
type Decider struct {
	Config *config.Config
	// Declared are the cluster settings of this node. They do not change.
	Declared Settings
	// Brokers are the ids of the initial brokers. They may get replicas before they have
	// registered.
	Brokers []raft.NodeID
	Alive   func(raft.NodeID) bool
	Rand    *rand.Rand
	// MaxReplicas bounds the replicas on a broker when partitions are created; 0 is no bound.
	MaxReplicas int
	// Bounds has the limits on the metadata, and learns of refusals. It may be nil.
	Bounds *bounds.Guard
	// Now is the clock for the lifetime of delegation tokens.
	Now func() time.Time
	// Secret returns n random bytes that nobody can guess.
	Secret func(n int) []byte

	resolver *Resolver

	counted *Image // the image that loads is about; nil: none
	loads   loads

	usage  *usage  // nil before the first request that needs it
	budget *budget // of the request that is being decided
}

// NewDecider returns the decider of a broker with the configuration c.
func NewDecider(c *config.Config, alive func(raft.NodeID) bool, random *rand.Rand) *Decider {
	brokers := make([]raft.NodeID, 0, len(c.Peers))
	for _, id := range c.Brokers() {
		brokers = append(brokers, raft.NodeID(id))
	}
	return &Decider{
		Config: c, Declared: Declared(c), Brokers: brokers, Alive: alive, Rand: random, Now: time.Now, Secret: secret,
		resolver: NewResolver(c),
	}
}

func secret(n int) []byte {
	b := make([]byte, n)
	_, _ = cryptorand.Read(b) // it ends the process rather than fail
	return b
}

// Decision is the outcome of a request: the records to replicate and the response. There are no
// records if the request changes nothing.
type Decision struct {
	Records  []Record
	Response kmsg.Response
}

// ErrNotServed is the error for requests that the controller does not serve.
var ErrNotServed = errors.New("not a controller request")

// Decide answers a principal's request from img. The error is ErrNotServed, or it wraps the *kerr.Error
// that answers the whole request.
func (d *Decider) Decide(img *Image, by acl.Principal, req kmsg.Request) (Decision, error) {
	d.budget = d.newBudget(img)
	defer d.budget.release()
	decision, err := d.answer(img, req, by)
	if err != nil {
		return Decision{}, err
	}
	most := maxRemovalBytes
	if d.budget.grows {
		most = MaxEntryBytes
	}
	if size := len(appendRecords(nil, decision.Records)); size > most {
		return Decision{}, failf(kerr.PolicyViolation,
			"The request makes %d bytes of cluster metadata; at most %d are allowed.", size, most)
	}
	return decision, nil
}

func (d *Decider) answer(img *Image, req kmsg.Request, by acl.Principal) (Decision, error) {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return d.createTopics(img, req), nil
	case *kmsg.DeleteTopicsRequest:
		return d.deleteTopics(img, req), nil
	case *kmsg.CreatePartitionsRequest:
		return d.createPartitions(img, req), nil
	case *kmsg.AlterConfigsRequest:
		return d.alterConfigs(img, req), nil
	case *kmsg.IncrementalAlterConfigsRequest:
		if protocol.HasTag(&req.UnknownTags, tagged.Routing) {
			return d.alterRouting(img, req)
		}
		return d.incrementalAlterConfigs(img, req), nil
	case *kmsg.AlterClientQuotasRequest:
		return d.alterClientQuotas(img, req), nil
	case *kmsg.UpdateFeaturesRequest:
		return d.updateFeatures(img, req), nil
	case *kmsg.AllocateProducerIDsRequest:
		return d.allocateProducerIDs(img, req), nil
	case *kmsg.BrokerRegistrationRequest:
		return d.registerBroker(img, req), nil
	case *kmsg.UnregisterBrokerRequest:
		return d.unregisterBroker(img, req), nil
	case *kmsg.AlterPartitionAssignmentsRequest:
		return d.alterPartitionReassignments(img, req), nil
	case *kmsg.AlterPartitionRequest:
		return d.alterPartition(img, req), nil
	case *kmsg.CreateACLsRequest:
		return d.createACLs(img, req), nil
	case *kmsg.DeleteACLsRequest:
		return deleteACLs(img, req), nil
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return d.alterSCRAM(img, req), nil
	case *kmsg.CreateDelegationTokenRequest:
		return d.createToken(img, req, by), nil
	case *kmsg.RenewDelegationTokenRequest:
		return d.renewToken(img, req, by), nil
	case *kmsg.ExpireDelegationTokenRequest:
		return d.expireToken(img, req, by), nil
	}
	return Decision{}, fmt.Errorf("%w: %T", ErrNotServed, req)
}

// Served reports whether Decide answers requests with this API key.
func Served(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.AlterClientQuotas, kmsg.UpdateFeatures, kmsg.AllocateProducerIDs, kmsg.BrokerRegistration, kmsg.UnregisterBroker,
		kmsg.AlterPartitionAssignments, kmsg.AlterPartition:
		return true
	}
	return ServedWithSecurity(key)
}

// ServedWithSecurity reports whether requests with this API key are about security.
func ServedWithSecurity(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken:
		return true
	}
	return false
}

// knownBrokers returns the ids of all brokers that may have replicas, in ascending order: the
// registered and the initial ones, except unregistered ones.
func (d *Decider) knownBrokers(img *Image) []raft.NodeID {
	known := slices.Clone(d.Brokers)
	for id := range img.Brokers {
		known = append(known, id)
	}
	slices.Sort(known)
	return slices.DeleteFunc(slices.Compact(known), func(id raft.NodeID) bool { return img.Unregistered[id] })
}

// openBrokers returns the brokers that placement may choose: the known ones that are not cordoned.
func (d *Decider) openBrokers(img *Image) []raft.NodeID {
	return slices.DeleteFunc(d.knownBrokers(img), img.Cordoned)
}

// newTopicID returns an unused topic id.
func (d *Decider) newTopicID(img *Image) TopicID {
	for {
		id := TopicID(d.uuid())
		if img.TopicByID(id) == nil {
			return id
		}
	}
}

// uuid returns a random UUID of version 4. As in Kafka, its text never begins with a dash, because
// command lines would take it for an option.
func (d *Decider) uuid() (id [16]byte) {
	for {
		for i := 0; i < len(id); i += 8 {
			v := d.Rand.Uint64()
			for j := range 8 {
				id[i+j] = byte(v >> (8 * j))
			}
		}
		id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
		if TopicID(id).String()[0] != '-' {
			return id
		}
	}
}

// failure is an error in a response: a Kafka error code and a message for people.
type failure struct {
	kerr    *kerr.Error
	message string
}

func (f *failure) Error() string { return f.kerr.Message + ": " + f.message }
func (f *failure) Unwrap() error { return f.kerr }

func failf(code *kerr.Error, format string, args ...any) *failure {
	return &failure{kerr: code, message: fmt.Sprintf(format, args...)}
}

// code returns the error code for the response. f may be nil, which means success.
func (f *failure) code() int16 {
	if f == nil {
		return 0
	}
	return f.kerr.Code
}

func (f *failure) text() *string {
	if f == nil {
		return nil
	}
	return &f.message
}
