package backupcmd_test

import (
	"regexp"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestRestoreSkipsSchemaIDs(t *testing.T) {
	b := newBackedUp(t, broker.Registry())
	old := clitest.OwnRegistry{Kafka: b.Kafka}
	old.Says(`"int"`, "schema register n-value -", cli.ExitOK, "id 1")
	at := b.awaitBackup().To
	b.awaitBackup()
	old.Says(`"long"`, "schema register n-value -", cli.ExitOK, "id 2")
	b.awaitBackup()

	dir := t.TempDir()
	b.offline("restore --topics ticks --data-dir "+dir+"/1 --at "+at.Format("2006-01-02T15:04:05.000Z07:00"),
		cli.ExitOK)
	k := clitest.NewRegistry(t, broker.Dir(dir))
	k.Says("", "schema show n-value", cli.ExitOK, "version 1 of n-value, AVRO, id 1")
	if said := k.Says(`"double"`, "schema register n-value -", cli.ExitOK); !regexp.MustCompile(`id [12]\d{7}\n`).
		MatchString(said) {
		t.Errorf("after the restore: %s", said)
	}
	k.Says("", "schema show --id 2", cli.ExitFailed, "Schema 2 not found")
	k.Says(`"lonk"`, "schema register n-value - --id 2", cli.ExitFailed, "Invalid AVRO schema")
	for range 2 {
		k.Says(`"long"`, "schema register n-value - --id 2", cli.ExitOK)
	}
	k.Says("", "schema show --id 2", cli.ExitOK, `"long"`)
	k.Says("", "schema show n-value", cli.ExitOK, `"double"`)
}
