package server

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/acl"
	"balsa/server/cluster"
	"balsa/server/config"
)

func TestAuthorizer(t *testing.T) {
	img := cluster.NewImage()
	image := func() *cluster.Image { return img }
	if by, err := newAuthorizer(&config.Security{}, image); by != nil || err != nil {
		t.Errorf("without authorisation: %v", err)
	}
	by, err := newAuthorizer(&config.Security{Authorize: true, SuperUsers: []string{"User:admin"}}, image)
	if err != nil {
		t.Fatal(err)
	}
	first := by()
	changed := *img
	changed.Version++
	if img = &changed; by() != first {
		t.Error("a new image with the same ACLs has another authorizer")
	}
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
