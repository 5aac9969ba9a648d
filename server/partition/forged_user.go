package partition

import (
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// renameForgedUser renames each queueing.UserIDHeader of a record that names another user than its
// sender, and reports whether there was one. Consumers of AMQP rely on that header, as they do in RabbitMQ.
// The record is not refused, because programs that copy records keep their headers.
func renameForgedUser(rec *batch.Record, sender string) (renamed bool) {
	for i, h := range rec.Headers {
		if string(h.Key) == queueing.UserIDHeader && string(h.Value) != sender {
			rec.Headers[i].Key, renamed = []byte(queueing.UnverifiedUserIDHeader), true
		}
	}
	return renamed
}
