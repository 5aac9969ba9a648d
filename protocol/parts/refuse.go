package parts

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
)

// The first versions of FindCoordinator with several keys, of AddPartitionsToTxn with an error for
// the whole response, and of OffsetFetch with such an error.
const coordinatorKeys, addPartitionsError, offsetFetchError = 4, 4, 2

// Refuse answers a whole request with an error, in the places where Kafka's clients look for it.
// That is the error of the response if it has one. Otherwise the response names the same parts as
// the request, each with the error.
func Refuse(request kmsg.Request, err *kerr.Error) kmsg.Response {
	response := request.ResponseKind()
	return refusalOf(response, err).fill(response, request)
}

// RefuseWith is Refuse with a message of the caller's.
func RefuseWith(request kmsg.Request, code int16, message *string) kmsg.Response {
	return refusal{code, message}.fill(request.ResponseKind(), request)
}

// fill puts the error into an empty response. The cases are Kafka's exceptions to Refuse's rule.
func (r refusal) fill(response kmsg.Response, request kmsg.Request) kmsg.Response {
	whole := reflect.ValueOf(response).Elem()
	eachPart := !whole.FieldByName("ErrorCode").IsValid()
	switch req := request.(type) {
	case *kmsg.FetchRequest:
		eachPart = true // its own error is about the fetch session
	case *kmsg.FindCoordinatorRequest:
		eachPart = req.Version >= coordinatorKeys
	case *kmsg.AddPartitionsToTxnRequest:
		eachPart = req.Version < addPartitionsError
	case *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest, *kmsg.DescribeUserSCRAMCredentialsRequest:
		r.set(whole)
		eachPart = true
	case *kmsg.OffsetFetchRequest:
		r.set(whole)
		eachPart = true
		if req.Version < offsetFetchError {
			r.appendTo(whole.FieldByName("Topics"), reflect.ValueOf(req.Topics))
		}
	case *kmsg.JoinGroupRequest:
		response.(*kmsg.JoinGroupResponse).MemberID = req.MemberID
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		r.appendTo(listOf(response), reflect.ValueOf(SCRAMUsers(req)))
	case *kmsg.AlterReplicaLogDirsRequest:
		for _, dir := range req.Dirs {
			r.appendTo(listOf(response), reflect.ValueOf(dir.Topics))
		}
	}
	if !eachPart {
		r.set(whole)
	} else if asked, answers := listOf(request), listOf(response); asked.IsValid() && answers.IsValid() {
		r.appendTo(answers, asked)
	}
	return response
}

// AddRefused adds an answer with an error to resp for each of the elements, which come from the
// list of the request's parts.
func AddRefused[E any](resp kmsg.Response, elements []E, err *kerr.Error) {
	refusalOf(resp, err).appendTo(listOf(resp), reflect.ValueOf(elements))
}

// AppendRefused is AddRefused for another list of a response, such as the topics of one group.
func AppendRefused[A, E any](answers *[]A, elements []E, err *kerr.Error) {
	refusal{code: err.Code}.appendTo(reflect.ValueOf(answers).Elem(), reflect.ValueOf(elements))
}

// SCRAMUsers returns the users whose credentials a request changes.
func SCRAMUsers(req *kmsg.AlterUserSCRAMCredentialsRequest) []string {
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	return distinct.Of(users)
}

// refusal is an error as a response has it.
type refusal struct {
	code    int16
	message *string // nil: the code stands alone
}

// refusalOf returns an error for a response. Some APIs also send the error's description.
func refusalOf(resp kmsg.Response, err *kerr.Error) refusal {
	r := refusal{code: err.Code}
	switch kmsg.Key(resp.Key()) {
	case kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.DescribeUserSCRAMCredentials, kmsg.AlterUserSCRAMCredentials,
		kmsg.DescribeConfigs, kmsg.DescribeClientQuotas, kmsg.AlterClientQuotas,
		kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments,
		kmsg.DescribeQuorum, kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.ShareFetch, kmsg.ShareAcknowledge:
		r.message = new(err.Description)
	case kmsg.FindCoordinator:
		if resp.GetVersion() < coordinatorKeys {
			r.message = new(err.Description)
		}
	}
	return r
}

// set makes a response, or an element of it, say the error. Values that it cannot know become -1
// where kmsg's default is 0.
func (r refusal) set(v reflect.Value) {
	v.FieldByName("ErrorCode").SetInt(int64(r.code))
	if message := v.FieldByName("ErrorMessage"); r.message != nil && message.IsValid() {
		message.Set(reflect.ValueOf(r.message))
	}
	switch a := v.Addr().Interface().(type) {
	case *kmsg.ProduceResponseTopicPartition:
		a.BaseOffset = -1
	case *kmsg.DeleteRecordsResponseTopicPartition:
		a.LowWatermark = -1
	case *kmsg.OffsetFetchResponseTopicPartition:
		a.Offset, a.Metadata = -1, new("")
	case *kmsg.OffsetFetchResponseGroupTopicPartition:
		a.Offset, a.Metadata = -1, new("")
	case *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition:
		a.StartOffset = -1
	case *kmsg.FindCoordinatorResponse:
		a.NodeID, a.Port = -1, -1
	case *kmsg.FindCoordinatorResponseCoordinator:
		a.NodeID, a.Port = -1, -1
	case *kmsg.InitProducerIDResponse:
		a.ProducerEpoch = -1
	case *kmsg.StreamsGroupHeartbeatResponse:
		a.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // clients expect no null
	}
}

// appendTo appends an answer with the error to answers for each element of asked.
func (r refusal) appendTo(answers, asked reflect.Value) {
	if asked.Len() > 0 {
		r.mirrorOf(answers.Type().Elem(), asked.Type().Elem()).appendTo(answers, asked)
	}
}

// mirror makes the answers for one type of elements. It looks each field up once, because a request
// may have many thousand elements.
type mirror struct {
	blank reflect.Value // an answer with its defaults and the error
	names []fieldPair   // copied from the element
	// inner answers the list in an element that has no error of its own, such as the partitions of
	// a topic.
	inner *mirror
	list  fieldPair
}

// fieldPair has the indexes of a field in an answer and in an element of the request.
type fieldPair struct {
	answer  []int
	element []int // nil: the whole element, which is just a name or a number
}

// nameFields returns the fields by which an answer names its element.
func nameFields() []string {
	return []string{
		"Topic", "TopicID", "Partition", "Group", "GroupID", "TransactionalID", "Key", "User", "ProducerID",
		"ResourceType", "ResourceName", "Type", "Name",
	}
}

func (r refusal) mirrorOf(answer, element reflect.Type) *mirror {
	m := &mirror{blank: reflect.New(answer).Elem()}
	if d, ok := m.blank.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	for _, name := range nameFields() {
		if to, ok := answer.FieldByName(name); ok && to.Type == element {
			m.names = append(m.names, fieldPair{answer: to.Index})
			break
		}
		if to, from, ok := inBoth(name, answer, element); ok && to.Type == from.Type {
			m.names = append(m.names, fieldPair{to.Index, from.Index})
		}
	}
	lists := []string{"Topics", "Partitions"}
	if _, ok := answer.FieldByName("ErrorCode"); ok {
		r.set(m.blank)
		lists = []string{"Entity"} // this list is the name of a quota
	}
	for _, name := range lists {
		if to, from, ok := inBoth(name, answer, element); ok {
			m.inner, m.list = r.mirrorOf(to.Type.Elem(), from.Type.Elem()), fieldPair{to.Index, from.Index}
		}
	}
	return m
}

// inBoth returns a field that both an answer and an element have.
func inBoth(name string, answer, element reflect.Type) (to, from reflect.StructField, ok bool) {
	if to, ok = answer.FieldByName(name); !ok || element.Kind() != reflect.Struct {
		return to, from, false
	}
	from, ok = element.FieldByName(name)
	return to, from, ok
}

func (m *mirror) appendTo(answers, asked reflect.Value) {
	first := answers.Len()
	answers.Grow(asked.Len())
	answers.SetLen(first + asked.Len())
	for i := range asked.Len() {
		answer, element := answers.Index(first+i), asked.Index(i)
		answer.Set(m.blank)
		for _, name := range m.names {
			from := element
			if name.element != nil {
				from = element.FieldByIndex(name.element)
			}
			answer.FieldByIndex(name.answer).Set(from)
		}
		if m.inner != nil {
			m.inner.appendTo(answer.FieldByIndex(m.list.answer), element.FieldByIndex(m.list.element))
		}
	}
	// As in Kafka, Produce does not answer a topic without partitions.
	if topics, ok := answers.Addr().Interface().(*[]kmsg.ProduceResponseTopic); ok {
		*topics = slices.DeleteFunc(*topics, func(t kmsg.ProduceResponseTopic) bool { return len(t.Partitions) == 0 })
	}
}
