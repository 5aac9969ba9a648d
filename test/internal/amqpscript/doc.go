// Package amqpscript plays transcripts of AMQP 0-9-1 against a broker, and records its answers. It
// has its own codec, so that a fault in balsa's codec cannot hide itself.
//
// A file holds situations. A line with ">" is a step, and the lines with "<" after it are all the
// frames that the step causes. Nothing may arrive after the frames of the last step.
//
//	=== a queue is visible to other connections
//	# A comment.
//	> queue.declare queue=~q durable args={x-message-ttl:100}
//	< queue.declare-ok queue=~q messages=0 consumers=0
//	> b2: basic.get queue=~q
//	< b2: basic.get-empty
//
// "b2:" is channel 2 of connection b. The defaults are connection a and channel 1, or channel 0 for
// the class connection. The player opens both when needed, and answers the broker's closes.
// "< eof" is the end of a socket without such a close.
//
// # Steps
//
//	METHOD FIELDS      sends a method; basic.publish also takes properties, body and split=BYTES
//	times N STEP       repeats the step, with "%" counting from 1
//	until WORD STEP    repeats the step until its answer has the word, and drops the other answers
//	quiet [DURATION]   waits, to let time pass or to show that nothing more arrives
//	connect FIELDS     opens the connection with these fields of start-ok and tune-ok
//	manual             stops opening channels and answering closes on this connection
//	dial               opens a manual connection, and sends nothing
//	frame TYPE [HEX]   sends one frame
//	raw STRING         sends bytes
//	drop               closes the socket
//
// # Values
//
// A field that is left out is zero, and a bit is set by its name. Strings are bare words, or quoted
// as in Go. Tables also hold true, false, void, {tables}, [arrays], bytes(HEX), decimal(HEX),
// time(SECONDS), and numbers such as i8(-1), u16(1) and f64(0.5). A bare number is an i32.
//
// "~" is a prefix of 10 bytes that no other run of a situation has. fill(N) is N letters. $queue1,
// $consumer1 and $reply1 are names that the broker made, numbered as they appear.
//
// # Comparison
//
// All fields are compared, except the broker's properties other than its capabilities. Keys of
// tables and mechanisms are sorted, a recent time is time(now), and a confirm with "multiple" is
// one confirm for each message. The frames of a step are sorted by channel, and a channel's returns,
// confirms and tx.commit-ok follow its other frames.
//
// A situation with a line "differs ID" states a deliberate difference. It has lines for one broker
// only, which start with "<balsa", "<rabbitmq", ">balsa" or ">rabbitmq".
//
// To add a situation, write its steps and record it. Write "< ?" for each frame that comes late.
package amqpscript
