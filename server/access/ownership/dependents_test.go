package ownership

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

func TestWhoIsNeeded(t *testing.T) {
	f := newFixture(t, "pay")
	needed := func(user string) bool { return f.CheckDeletion(f.image, acl.User(user)) != nil }
	neededRight := func(user string) bool {
		return f.CheckACLs(f.image, f.image.ACLs.Without(bindings(user, "pay", []kmsg.ACLOperation{read})...)) != nil
	}
	f.allow("ada", "pay", read)
	f.allow("worker", "pay", read)
	f.use("admin", Subscribe, "own", "pay")
	f.use("ada", Subscribe, "g", "pay")
	f.want("a super user", needed("admin"), false)
	f.want("the owner", needed("ada"), true)
	f.want("its right", neededRight("ada"), true)

	f.Work(f.user("worker"), "g", "pay")
	f.storeWorkers()
	f.want("a worker beside the owner", needed("worker"), false)
	f.want("the owner's right beside a worker", neededRight("ada"), false)
	f.revoke("ada", "pay", read)
	f.want("the last worker", needed("worker"), true)

	f.allow("router", "pay", read)
	f.allow("router", "dead", write, create)
	f.want("a route", f.route("router", "g", "dead"), "ok")
	f.want("its owner", needed("router"), true)

	delete(f.held, hold{"g", "pay"})
	f.want("the owner of a deleted group", needed("ada"), false)
	f.want("the owner of its route", needed("router"), false)
}
