package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
	"balsa/server/access/ownership"
)

// admitGroupChange checks a change to the configs of a group by the rule of package ownership. It
// adds the caller to tags, which go to the controller. The error is TOPIC_AUTHORIZATION_FAILED.
func (b *Broker) admitGroupChange(ctx context.Context, r *Request, change *ownership.GroupChange, tags *kmsg.Tags) error {
	edit, refused := b.Owners.Rule().AlterGroup(b.asOwner(r), change)
	if refused != nil {
		audit(r, refused)
		return kafkaErrorf(kerr.TopicAuthorizationFailed, "%v", refused)
	}
	edit.Attach(tags)
	return nil
}

// incrementalChange describes a group of an IncrementalAlterConfigs request.
func incrementalChange(asked *kmsg.IncrementalAlterConfigsRequestResource) *ownership.GroupChange {
	change := &ownership.GroupChange{Group: asked.ResourceName, Set: map[string]string{}}
	for _, c := range asked.Configs {
		if c.Op == kmsg.IncrementalAlterConfigOpDelete {
			change.Removed = append(change.Removed, c.Name)
		} else if c.Value != nil {
			change.Set[c.Name] = *c.Value
		}
	}
	asked.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == tagged.Adopt {
			change.Adopt = string(value)
		}
	})
	return change
}

// wholeChange describes a group of an AlterConfigs request, which removes the current configs that
// it does not list.
func wholeChange(asked *kmsg.AlterConfigsRequestResource, current map[string]string) *ownership.GroupChange {
	change := &ownership.GroupChange{Group: asked.ResourceName, Set: map[string]string{}, Whole: true}
	for _, c := range asked.Configs {
		if c.Value != nil {
			change.Set[c.Name] = *c.Value
		}
	}
	for name := range current {
		if _, kept := change.Set[name]; !kept {
			change.Removed = append(change.Removed, name)
		}
	}
	return change
}
