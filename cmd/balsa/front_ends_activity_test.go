package main

import (
	"github.com/twmb/franz-go/pkg/kgo"
)

// agreeOnWorkers counts a loop of commands and a share consumer of Kafka.
func (d *frontEnds) agreeOnWorkers() {
	want := func(workers string) {
		d.Helper()
		d.agree("the workers", workers, map[string][2]string{
			"queue stats": {d.Must("", "queue", "stats", "worked"), `worked +worked(?: +\S+){5} +(\d+)`},
			"its JSON":    {d.Must("", "queue", "stats", "worked", "-o", "json"), `"workers": (\d+)`},
			"the console": {d.page("/queues/worked/activity", nil), `Workers</dt><dd>(?:<[^>]*>)?(\d+)`},
		})
	}
	d.Must("", "queue", "create", "worked", "-p", "1", "--no-dead-letters")
	d.Must("a\nb\nc\n", "produce", "worked")
	want("0")
	for range 2 {
		d.Must("", "queue", "receive", "worked", "--ack")
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(d.Brokers), kgo.ShareGroup("worked"), kgo.ConsumeTopics("worked"))
	if err != nil {
		d.Fatal(err)
	}
	defer consumer.Close()
	if err := consumer.PollFetches(d.Context()).Err(); err != nil {
		d.Fatal(err)
	}
	want("2")
}
