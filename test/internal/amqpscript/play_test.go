package amqpscript

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// echo returns a broker that sends every byte back.
func echo(t *testing.T, name string) Broker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		if conn, err := l.Accept(); err == nil {
			io.Copy(conn, conn)
			conn.Close()
		}
	}()
	return Broker{Name: name, Addresses: []string{l.Addr().String()}, Timeout: time.Minute}
}

func parse(t *testing.T, text string) []*Situation {
	all, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestPlay(t *testing.T) {
	for _, c := range []struct{ name, lines, failure string }{
		{"equal", "> queue.bind queue=~q args={b:1,a:[x]}\n< queue.bind queue=~q args={a:[x],b:1}", ""},
		{"another type", "> queue.bind args={a:i64(1)}\n< queue.bind args={a:1}", "got: queue.bind args={a:i64(1)}"},
		{"another channel", "> a2: tx.select\n< tx.select", "got: a2: tx.select"},
		{"an extra frame", "> tx.select\n> tx.commit\n< tx.commit", "got: tx.select"},
		{"extra bytes", "> frame 1 005a 000a 00\n< tx.select", "malformed"},
		{"an unknown field", "> tx.select durable", `no field "durable"`},
		{"a difference", "differs x\n>rabbitmq drop\n> tx.select\n<rabbitmq eof\n<balsa tx.select", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			err := echo(t, Balsa).Play(parse(t, "=== s\n> dial\n"+c.lines)[0])
			if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
				t.Errorf("got %v, want %q", err, c.failure)
			}
		})
	}
}

func TestRecordKeepsDifferences(t *testing.T) {
	t.Parallel()
	const text = "=== s\ndiffers x\n> dial\n> tx.select\n< ?\n# A comment.\n> tx.select\n<rabbitmq ?\n<balsa eof\n"
	all := parse(t, text)
	if err := echo(t, RabbitMQ).Record(all[0]); err != nil {
		t.Fatal(err)
	}
	if got, want := Format(all), strings.ReplaceAll(text, "?", "tx.select"); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestDifferenceNeedsReason(t *testing.T) {
	if _, err := Parse("=== s\n> tx.select\n<balsa eof"); err == nil {
		t.Error("a line for one broker is accepted without a reason")
	}
}
