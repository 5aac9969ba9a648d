// Package acl asks a broker with ACLs the same questions as Apache Kafka with its
// StandardAuthorizer, and compares the error codes. testdata has Kafka's answers.
//
// To record them again, run a single node of Apache Kafka with an empty data directory and these
// settings:
//
//	authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
//	super.users=User:ANONYMOUS
//	listeners=PLAINTEXT://127.0.0.1:9092,SASL://127.0.0.1:9093,CONTROLLER://127.0.0.1:9094
//	listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
//	sasl.enabled.mechanisms=SCRAM-SHA-256
//	delegation.token.secret.key=secret
//
// Its JVM needs -Djava.security.auth.login.config=FILE, with a section KafkaServer that names
// org.apache.kafka.common.security.scram.ScramLoginModule. Then run
//
//	go test -tags e2e ./test/acl -run TestRecord -record 127.0.0.1:9092,127.0.0.1:9093
//
// The second file is of a Kafka with allow.everyone.if.no.acl.found=true, also with an empty data
// directory. Add -generous for it.
package acl
