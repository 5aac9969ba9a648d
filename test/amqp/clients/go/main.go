// Command go uses a broker through amqp091-go. Its arguments are check or load, and then the
// addresses of the nodes.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("want check|load HOST:PORT...")
	}
	if os.Args[1] == "load" {
		load(os.Args[2])
		return
	}
	time.AfterFunc(90*time.Second, func() { panic("the check hangs") })
	check(open(os.Args[2], nil), open(os.Args[len(os.Args)-1], nil))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

func expect[T comparable](got, want T) {
	if got != want {
		panic(fmt.Sprintf("got %v, want %v", got, want))
	}
}

// open returns a channel with confirms, on a new connection.
func open(address string, recovery *amqp.Recovery) *amqp.Channel {
	conn := value(amqp.DialConfig("amqp://guest:guest@"+address, amqp.Config{Recovery: recovery}))
	channel := value(conn.Channel())
	must(channel.Confirm(false))
	must(channel.Qos(10, 0, false))
	return channel
}

// publish sends a number, and waits for the confirm.
func publish(channel *amqp.Channel, exchange, key string, number int) error {
	message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(strconv.Itoa(number))}
	confirm, err := channel.PublishWithDeferredConfirm(exchange, key, false, false, message)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if acked, err := confirm.WaitContext(ctx); !acked {
		return errors.Join(fmt.Errorf("message %d is not confirmed", number), err)
	}
	return nil
}

func check(sender, receiver *amqp.Channel) {
	queue := fmt.Sprintf("go-%d", time.Now().UnixNano())
	value(sender.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}))
	for number := range 30 {
		must(publish(sender, "", queue, number))
	}
	cancelled := receiver.NotifyCancel(make(chan string, 1))
	deliveries := value(receiver.Consume(queue, "worker", false, false, false, false, nil))
	for number := range 30 {
		delivery := <-deliveries
		expect(string(delivery.Body), strconv.Itoa(number))
		if number%10 == 9 {
			must(delivery.Ack(true))
		}
	}
	fmt.Println("PASS go: confirms, order, and one ack for ten messages")

	value(sender.QueueDelete(queue, false, false, false))
	expect(<-cancelled, "worker")
	fmt.Println("PASS go: deleting a queue cancels its consumer")
}

func load(address string) {
	const name = "load-go"
	channel := open(address, &amqp.Recovery{
		ReconnectionConfig: &amqp.ReconnectionConfig{MaxRetryCount: 1000, RetryInterval: 500 * time.Millisecond},
	})
	temporary := value(channel.QueueDeclare("", false, false, true, false, nil))
	must(channel.QueueBind(temporary.Name, name, "amq.direct", false, nil))
	deliveries := value(channel.Consume(name, "", false, false, false, false, nil))
	go func() {
		for delivery := range deliveries {
			fmt.Printf("received %s\n", delivery.Body)
			if err := delivery.Ack(false); err != nil {
				log.Print(err)
			}
		}
	}()
	states := make(chan *amqp.StateChanged, 1)
	channel.NotifyStateChange(states)
	for number := 0; ; number++ {
		if err := publish(channel, name, "", number); err != nil {
			log.Print(err)
			awaitRecovery(states)
		} else {
			fmt.Println("confirmed", number)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// awaitRecovery returns when the channel is set up again. The library would send a publish even before
// it repeats confirm.select. The broker does not count that one, so all later confirms would be off by one.
func awaitRecovery(states <-chan *amqp.StateChanged) {
	for timeout := time.After(30 * time.Second); ; {
		select {
		case state := <-states:
			if state.To == amqp.StateOpen {
				return
			}
		case <-timeout: // after a nack, no recovery follows
			return
		}
	}
}
