package metadata

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// ACLsAfter returns the ACLs that an image would have after a CreateAcls or DeleteAcls request. It does not
// apply the cluster's limit on ACLs.
func ACLsAfter(img *Image, req kmsg.Request) *acl.Set {
	var changed []acl.Binding
	switch req := req.(type) {
	case *kmsg.CreateACLsRequest:
		for i := range req.Creations {
			if b, f := bindingOf(&req.Creations[i]); f == nil {
				changed = append(changed, b)
			}
		}
		return img.ACLs.With(changed...)
	case *kmsg.DeleteACLsRequest:
		for _, record := range deleteACLs(img, req).Records {
			changed = append(changed, record.(ACLsDeleted).Bindings...)
		}
	}
	return img.ACLs.Without(changed...)
}
