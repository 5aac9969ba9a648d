package queueing

import (
	"fmt"
	"strconv"
	"testing"
)

func TestAllowPolicyOf(t *testing.T) {
	const jobs = `"arn:aws:sqs:eu-west-1:123456789012:jobs"`
	for policy, want := range map[string]string{ // jobs, mail, any
		``:                                 "true true true",
		`{}`:                               "true true true",
		`{"redrivePermission":"allowAll"}`: "true true true",
		`{"redrivePermission":"denyAll"}`:  "false false false",
		`{"redrivePermission":"byQueue","sourceQueueArns":[` + jobs + `]}`: "true false true",
		`{"redrivePermission":"denyAll","sourceQueueArns":[` + jobs + `]}`: "false false false",
		`{"redrivePermission":"byQueue"}`:                                  "false false false",
		`no JSON`:                                                          "false false false",
	} {
		p := AllowPolicyOf(map[string]string{ExtrasConfig: `{"attributes":{"RedriveAllowPolicy":` + strconv.Quote(policy) + `}}`})
		if got := fmt.Sprint(p.Allows("jobs"), p.Allows("mail"), p.AllowsAny()); got != want {
			t.Errorf("%s: %s, want %s", policy, got, want)
		}
	}
	if !AllowPolicyOf(nil).Allows("jobs") {
		t.Error("a topic without a policy refuses dead letters")
	}
}
