package coordinator

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol/parts"
	"balsa/protocol/response"
)

// maxAnswer bounds the answer to a request about several groups or transactional ids, in bytes. The
// ids that remain when it is reached are answered with MESSAGE_TOO_LARGE.
const maxAnswer = 64 << 20

// answerSize adds up the encoded size of an answer's parts.
type answerSize struct {
	limit, bytes int
	encoded      []byte // a buffer for reuse
}

func (a *answerSize) add(part kmsg.Response) {
	a.encoded, _ = response.Append(a.encoded[:0], part) // encoding the whole answer reports the error
	a.bytes += len(a.encoded)
}

func (a *answerSize) full() bool { return a.bytes >= a.limit }

// askEach answers a request about several ids. It asks about each distinct id, one after another,
// and joins the answers.
func askEach(req kmsg.Request, ids []string, ask func(id string, one kmsg.Request) kmsg.Response) kmsg.Response {
	resp := req.ResponseKind()
	size := answerSize{limit: maxAnswer}
	ids = distinct.Of(ids)
	for _, id := range ids {
		one := parts.Only(req, id)
		if size.full() {
			parts.Join(resp, parts.Refuse(one, kerr.MessageTooLarge))
			continue
		}
		answer := ask(id, one)
		if len(ids) > 1 {
			size.add(answer)
		}
		parts.Join(resp, answer)
	}
	return resp
}
