package commands

import (
	"fmt"
	"strings"
	"testing"

	"balsa/server/config"
)

func TestTopicsOfWurstmeistersImage(t *testing.T) {
	t.Parallel()
	const separator = "KAFKA_CREATE_TOPICS_SEPARATOR="
	for _, test := range []struct {
		topics, other, want string
		notes               int
	}{
		{"a:3:1, b:1:1:compact,", "", "[{a 3 1 map[]} {b 1 1 map[cleanup.policy:compact]}]", 0},
		{"a:3:1;b:1:1", separator + ";", "[{a 3 1 map[]} {b 1 1 map[]}]", 0},
		{
			"a:3:1:compact,delete\nb:1:1", separator + "\n",
			"[{a 3 1 map[cleanup.policy:compact,delete]} {b 1 1 map[]}]", 0,
		},
		{"a:3:1,b:1:1,b:2:1", "BALSA_TOPICS=a -p 2", "[{a 2 -1 map[]} {b 1 1 map[]}]", 0},
		{"a:3:1", "BALSA_QUEUES=a", "[]", 0},
		{"a:3:2", "", "[{a 3 -1 map[]}]", 1},
		{"a,b:x:1,c/d:1:1,e:1:1:never,:1:1,f:0:1,--help:1:1,g:1:1", "", "[{g 1 1 map[]}]", 7},
	} {
		got, err := load(t, "", "BALSA_IN_IMAGE=true", "KAFKA_CREATE_TOPICS="+test.topics, test.other)
		if err != nil {
			t.Fatalf("%s: %v", test.topics, err)
		}
		if fmt.Sprint(got.Topics) != test.want || len(got.notes) != test.notes {
			t.Errorf("%s: %v\n%s", test.topics, got.Topics, strings.Join(got.notes, "\n"))
		}
	}
	cfg, environ := config.Default(), []string{"KAFKA_CREATE_TOPICS=a:1:1", "BALSA_IN_IMAGE=true"}
	if got, err := mergeInitial(nil, environ[:1], cfg); err != nil || len(got.Topics) > 0 {
		t.Errorf("outside the image: %+v, %v", got, err)
	}
	cfg.Authorize = true
	if got, err := mergeInitial(nil, environ, cfg); err != nil || len(got.Topics) > 0 || len(got.notes) != 1 {
		t.Errorf("without a super user: %+v, %v", got, err)
	}
}
