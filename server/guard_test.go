package server

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/config"
	"balsa/server/metadata"
)

func TestAuthorizer(t *testing.T) {
	img := metadata.NewImage()
	image := func() *metadata.Image { return img }
	c := config.Default()
	c.Authorize, c.SuperUsers = true, []string{"User:admin"}
	by := newAuthorizer(metadata.NewResolver(&c), image)
	first := by()
	changed := *img
	changed.Version++
	if img = &changed; by() != first {
		t.Error("a new image with the same ACLs has another authorizer")
	}
	img = new(*img)
	img.ACLs = new(acl.Set).With(acl.Binding{
		Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "t",
		Principal: "User:bob", Host: acl.Wildcard, Operation: kmsg.ACLOperationRead, Allow: true,
	})
	may := func(user string) bool {
		return by().Decide(acl.User(user), "", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t").Allowed
	}
	if !may("admin") || !may("bob") || may("eve") {
		t.Errorf("admin %v, bob %v, eve %v", may("admin"), may("bob"), may("eve"))
	}
}
