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
// the request, each with the error. The cases below are Kafka's exceptions to this rule.
func Refuse(request kmsg.Request, err *kerr.Error) kmsg.Response {
	response := request.ResponseKind()
	r := refusalOf(response, err)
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
			AppendRefused(&response.(*kmsg.OffsetFetchResponse).Topics, req.Topics, err)
		}
	case *kmsg.JoinGroupRequest:
		response.(*kmsg.JoinGroupResponse).MemberID = req.MemberID
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		AddRefused(response, SCRAMUsers(req), err)
	case *kmsg.AlterReplicaLogDirsRequest:
		for _, dir := range req.Dirs {
			AddRefused(response, dir.Topics, err)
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
	blank  reflect.Value // an answer with its defaults and the error
	copies [][2][]int    // the fields that name an element: in the answer, and in the element
	// inner answers the list in an element that has no error of its own, such as the partitions of
	// a topic. lists are its fields in the answer and in the element.
	inner *mirror
	lists [2][]int
}

func (r refusal) mirrorOf(answer, element reflect.Type) *mirror {
	m := &mirror{blank: reflect.New(answer).Elem()}
	if d, ok := m.blank.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	names := []string{"Topic", "TopicID", "Partition", "Group", "GroupID", "TransactionalID", "Key", "User", "ProducerID", "ResourceType", "ResourceName", "Type", "Name"}
	for _, name := range names {
		to, ok := answer.FieldByName(name)
		if ok && to.Type == element { // the element is just a name or a number
			m.copies = append(m.copies, [2][]int{to.Index, nil})
			break
		}
		if from, both := sameField(element, name); ok && both && from.Type == to.Type {
			m.copies = append(m.copies, [2][]int{to.Index, from.Index})
		}
	}
	lists := []string{"Entity"} // it names the entry of a quota
	if _, ok := answer.FieldByName("ErrorCode"); ok {
		r.set(m.blank)
	} else {
		lists = []string{"Topics", "Partitions"}
	}
	for _, name := range lists {
		to, ok := answer.FieldByName(name)
		if from, both := sameField(element, name); ok && both {
			m.inner, m.lists = r.mirrorOf(to.Type.Elem(), from.Type.Elem()), [2][]int{to.Index, from.Index}
		}
	}
	return m
}

func sameField(element reflect.Type, name string) (reflect.StructField, bool) {
	if element.Kind() != reflect.Struct {
		return reflect.StructField{}, false
	}
	return element.FieldByName(name)
}

func (m *mirror) appendTo(answers, asked reflect.Value) {
	first := answers.Len()
	answers.Grow(asked.Len())
	answers.SetLen(first + asked.Len())
	for i := range asked.Len() {
		answer, element := answers.Index(first+i), asked.Index(i)
		answer.Set(m.blank)
		for _, c := range m.copies {
			from := element
			if c[1] != nil {
				from = element.FieldByIndex(c[1])
			}
			answer.FieldByIndex(c[0]).Set(from)
		}
		if m.inner != nil {
			m.inner.appendTo(answer.FieldByIndex(m.lists[0]), element.FieldByIndex(m.lists[1]))
		}
	}
	// As in Kafka, Produce does not answer a topic without partitions.
	if topics, ok := answers.Addr().Interface().(*[]kmsg.ProduceResponseTopic); ok {
		*topics = slices.DeleteFunc(*topics, func(t kmsg.ProduceResponseTopic) bool { return len(t.Partitions) == 0 })
	}
}
