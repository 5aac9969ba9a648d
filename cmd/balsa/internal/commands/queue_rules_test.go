package commands

import (
	"testing"

	"balsa/server/config"
)

func TestAZeroInTheConfigurationIsNamed(t *testing.T) {
	initial, err := mergeInitial(nil, []string{"BALSA_QUEUES=jobs --max-deliveries 0; mail"}, config.Default())
	if err != nil || len(initial.notes) != 1 {
		t.Errorf("%+v, %v", initial, err)
	}
}
