package access

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// Guard checks a request before its handler runs. It removes the elements of req that the caller
// has no permission for, such as topics. It is called only if authorisation is on.
type Guard func(r *Rights, req kmsg.Request) Verdict

// Verdict is the result of a Guard. The zero value lets the whole request pass.
type Verdict struct {
	// Refused answers the whole request. The handler does not run.
	Refused kmsg.Response
	// Complete changes the handler's response: it adds the answers for the elements that the Guard
	// removed, and hides data that the caller may not see. nil: the response stays as it is.
	Complete func(kmsg.Response)
}

// Anyone is the Guard of requests that need no permission.
func Anyone(*Rights, kmsg.Request) Verdict { return Verdict{} }

// ByHandler is the Guard of requests whose handlers ask the caller's Rights themselves, because
// only they know the topics: Fetch names them in the first request of a session.
func ByHandler(*Rights, kmsg.Request) Verdict { return Verdict{} }

// Cluster returns the Guard of requests that need an operation on the cluster as a whole.
func Cluster(op kmsg.ACLOperation) Guard {
	return func(r *Rights, req kmsg.Request) Verdict {
		if !r.NeedCluster(op) {
			return refuse(req, kerr.ClusterAuthorizationFailed)
		}
		return Verdict{}
	}
}

// refuse answers a whole request with an error.
func refuse(req kmsg.Request, err *kerr.Error) Verdict {
	return Verdict{Refused: parts.Refuse(req, err)}
}

// refusePart answers the elements that a Guard took out of the request with an error. A response
// that has failed as a whole names no elements, so it stays as it is.
func refusePart[E any](refused []E, err *kerr.Error) Verdict {
	if len(refused) == 0 {
		return Verdict{}
	}
	return Verdict{Complete: func(resp kmsg.Response) {
		if parts.Code(resp) == 0 {
			parts.AddRefused(resp, refused, err)
		}
	}}
}

// refuseEach takes out of list the elements for which check returns an error, and answers each with
// its error.
func refuseEach[E any](list *[]E, check func(*E) *kerr.Error) Verdict {
	var errs []*kerr.Error
	refused := takeOut(list, func(e *E) bool {
		err := check(e)
		if err != nil {
			errs = append(errs, err)
		}
		return err == nil
	})
	if len(refused) == 0 {
		return Verdict{}
	}
	return Verdict{Complete: func(resp kmsg.Response) {
		for from, to := 0, 1; from < len(refused); to++ {
			if to == len(refused) || errs[to] != errs[from] {
				parts.AddRefused(resp, refused[from:to], errs[from])
				from = to
			}
		}
	}}
}

// complete returns a Verdict that changes the handler's response.
func complete[R kmsg.Response](change func(R)) Verdict {
	return Verdict{Complete: func(response kmsg.Response) {
		if resp, ok := response.(R); ok {
			change(resp)
		}
	}}
}

// alone answers a request without the handler, because the Guard has removed all its elements.
func (v Verdict) alone(req kmsg.Request) Verdict {
	resp := req.ResponseKind()
	v.Complete(resp)
	return Verdict{Refused: resp}
}

// takeOut removes from list the elements that are not allowed, and returns them. If nothing is left,
// the list is empty but not nil, because a null list often means everything.
func takeOut[T any](list *[]T, allowed func(*T) bool) (refused []T) {
	kept := 0
	for i := range *list {
		t := &(*list)[i]
		if !allowed(t) {
			refused = append(refused, *t)
			continue
		}
		if kept < i {
			(*list)[kept] = *t
		}
		kept++
	}
	*list = (*list)[:kept]
	return refused
}
