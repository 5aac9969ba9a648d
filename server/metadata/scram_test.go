package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/server/auth/sasl"
)

type scramDeletion = kmsg.AlterUserSCRAMCredentialsRequestDeletion

func upsertion(user string, mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	u.Name, u.Mechanism, u.Iterations, u.Salt, u.SaltedPassword = user, mechanism, iterations, []byte("salt"), []byte("salted")
	return u
}

// alterSCRAM returns the error of each user, as "user: code message".
func (w *world) alterSCRAM(deletions []scramDeletion, upsertions ...kmsg.AlterUserSCRAMCredentialsRequestUpsertion) string {
	w.t.Helper()
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Deletions, req.Upsertions = deletions, upsertions
	var results []string
	for _, r := range w.do(req).(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		result := r.User
		if r.ErrorCode != 0 {
			result += fmt.Sprintf(": %d %s", r.ErrorCode, text(r.ErrorMessage))
		}
		results = append(results, result)
	}
	return strings.Join(results, "; ")
}

// TestAlterSCRAM: the answers are those of Kafka 4.3.1, except that a request may change both
// mechanisms of a user.
func TestAlterSCRAM(t *testing.T) {
	w := newWorld(t, 1)
	without := upsertion("a", 1, 4096)
	without.Salt = nil
	for _, step := range []struct {
		deletions  []scramDeletion
		upsertions []kmsg.AlterUserSCRAMCredentialsRequestUpsertion
		want       string
		users      int // afterwards
	}{
		{nil, nil, "", 0},
		{nil, []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("a", 1, 4096), upsertion("a", 2, 16384)}, "a", 1},
		{
			nil,
			[]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("b", 1, 4095), upsertion("c", 2, 16385), upsertion("d", 1, 4096)},
			"b: 93 Too few iterations; c: 93 Too many iterations; d", 2,
		},
		{
			nil,
			[]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("", 1, 4096), upsertion("e", 0, 4096), upsertion("f", 3, 4096)},
			": 93 Username must not be empty; e: 33 Unknown SCRAM mechanism; f: 33 Unknown SCRAM mechanism", 2,
		},
		{nil, []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{without}, "a: 93 Salt must have 1 to 1024 bytes", 2},
		{
			nil,
			[]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("g", 1, 4096), upsertion("g", 1, 4096)},
			"g: 92 A user credential cannot be altered twice in the same request", 2,
		},
		{
			[]scramDeletion{{Name: "d", Mechanism: 1}},
			[]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("d", 1, 4096)},
			"d: 92 A user credential cannot be altered twice in the same request", 2,
		},
		{
			[]scramDeletion{{Name: "d", Mechanism: 2}, {Name: "x", Mechanism: 1}},
			nil,
			"d: 91 Attempt to delete a user credential that does not exist; x: 91 Attempt to delete a user credential that does not exist", 2,
		},
		{[]scramDeletion{{Name: "a", Mechanism: 1}, {Name: "d", Mechanism: 1}}, nil, "a; d", 1},
		{[]scramDeletion{{Name: "a", Mechanism: 2}}, nil, "a", 0},
	} {
		if got := w.alterSCRAM(step.deletions, step.upsertions...); got != step.want || len(w.image.SCRAM) != step.users {
			t.Errorf("%+v %+v:\n got %s\nwant %s; %d users, want %d", step.deletions, step.upsertions, got, step.want, len(w.image.SCRAM), step.users)
		}
	}
}

// TestSCRAMCredential: the stored credential verifies the password, but does not contain it.
func TestSCRAMCredential(t *testing.T) {
	w := newWorld(t, 1)
	w.alterSCRAM(nil, upsertion("a", SCRAMSHA512, 5000))
	got := w.image.SCRAM["a"][SCRAMSHA512]
	want := sasl.SaltedCredential(sasl.SCRAMSHA512, []byte("salted"), []byte("salt"), 5000)
	if string(got.StoredKey) != string(want.StoredKey) || string(got.ServerKey) != string(want.ServerKey) || string(got.Salt) != "salt" || got.Iterations != 5000 {
		t.Errorf("%d iterations, salt %x, keys %x and %x", got.Iterations, []byte(got.Salt), []byte(got.StoredKey), []byte(got.ServerKey))
	}
	if strings.Contains(string(w.image.Snapshot()), "salted") {
		t.Error("the salted password is in the metadata")
	}
	for _, verb := range []string{"%v", "%+v", "%s", "%x", "%#v"} {
		if shown := fmt.Sprintf(verb, got.Salt); shown != hidden && shown != fmt.Sprintf("%x", hidden) {
			t.Errorf("%s shows a secret: %s", verb, shown)
		}
	}
	if shown := fmt.Sprintf("%v", got); shown != "{[hidden] [hidden] [hidden] 5000}" {
		t.Errorf("a credential is shown as %s", shown)
	}
}

func TestSCRAMUserLimit(t *testing.T) {
	w := newWorld(t, 1)
	records := make([]Record, bounds.MaxUsers-1)
	for i := range records {
		records[i] = SCRAMChanged{User: fmt.Sprint(i), Mechanism: 1, Credential: &SCRAMCredential{}}
	}
	w.image = w.image.Apply(w.image.Version+1, records)
	got := w.alterSCRAM(nil, upsertion("a", 1, 4096), upsertion("b", 1, 4096), upsertion("7", 1, 4096))
	const want = "a; b: 44 The limit on users with a password in the cluster is reached: 100000. " +
		"Delete users that are not needed. An administrator can raise limits-percent.; 7"
	if got != want || len(w.image.SCRAM) != bounds.MaxUsers {
		t.Errorf("%s; %d users", got, len(w.image.SCRAM))
	}
	if got := w.alterSCRAM(nil, upsertion(strings.Repeat("x", maxPrincipalBytes+1), 1, 4096)); !strings.Contains(got, "Username must not have more than 2048 bytes") {
		t.Errorf("long name: %.100s", got)
	}
}

func TestDescribeSCRAM(t *testing.T) {
	w := newWorld(t, 1)
	w.alterSCRAM(nil, upsertion("b", 2, 4097), upsertion("b", 1, 4096), upsertion("a", 1, 4098))
	describe := func(users ...string) string {
		req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
		for _, u := range users {
			req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: u})
		}
		var all []string
		for _, r := range DescribeSCRAM(w.image, req).Results {
			one := fmt.Sprintf("%s %d", r.User, r.ErrorCode)
			for _, c := range r.CredentialInfos {
				one += fmt.Sprintf(" %d/%d", c.Mechanism, c.Iterations)
			}
			all = append(all, one)
		}
		return strings.Join(all, "; ")
	}
	if got, want := describe(), "a 0 1/4098; b 0 1/4096 2/4097"; got != want {
		t.Errorf("all: %s, want %s", got, want)
	}
	if got, want := describe("b", "x", "a", "b"), fmt.Sprintf("b %d; x %d; a 0 1/4098", kerr.DuplicateResource.Code, kerr.ResourceNotFound.Code); got != want {
		t.Errorf("some: %s, want %s", got, want)
	}
}
