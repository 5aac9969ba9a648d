package handler

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// lostRights says whether the caller has lost its login, or its right to the group or to one of the
// topics, while the request waited. The response then has no records. It names the refused topics,
// but not a refused group: an error of the whole response would hide the outcome of the
// acknowledgements. The client's next request gets that error.
func (f *shareFetching) lostRights() (lost bool) {
	r := f.request
	if r.login.ended() != nil {
		return true
	}
	if !r.renewRights(f.broker) {
		return false
	}
	f.acks.rights = r.Rights
	guard := r.session.dispatcher.find(r.Header.Key).needs
	if guard(r.Rights, f.req).Refused != nil {
		return true
	}
	img := f.broker.Metadata.Image()
	for i := range f.results {
		p := &f.results[i]
		if p.replica == nil {
			continue
		}
		if _, err := readableTopic(img, p.Topic, r.Rights); errors.Is(err, kerr.TopicAuthorizationFailed) {
			p.fail(err)
			lost = true
		}
	}
	return lost
}
