package partition

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/registering"
)

// errRegistryLog refuses all changes of the schema registry's log but the registry's own.
var errRegistryLog = fmt.Errorf("%w: only the schema registry changes topic %s; use `balsa schema`",
	kerr.PolicyViolation, registering.Topic)
