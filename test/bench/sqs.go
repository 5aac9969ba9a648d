package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"balsa/test/bench/measure"
)

// sqsActions are the requests that each client repeats: it sends a message, receives one and
// deletes the received one.
var sqsActions = []string{"SendMessage", "ReceiveMessage", "DeleteMessage"}

// sqsBody is the length of a message.
const sqsBody = 1024

// sqsSample is one measurement with a number of clients.
type sqsSample struct {
	elapsed   time.Duration
	latencies [][]time.Duration // by action, sorted; the last element is for all actions
	cost      measure.Cost
}

func (s sqsSample) rate() float64 {
	return float64(len(s.latencies[len(sqsActions)])) / s.elapsed.Seconds()
}

// measureSQS prints how quickly peers serve clients of Amazon SQS. All peers run the whole time and
// are loaded alternately, so other load on the machine affects them alike.
func measureSQS(ctx context.Context, s *settings, programs *programs) (err error) {
	peers, queues := map[string]*peer{}, map[string]string{}
	warmUps := map[string][]warmth{}
	defer func() {
		for _, p := range peers {
			err = errors.Join(err, p.stop())
		}
	}()
	for _, name := range s.peers {
		fmt.Fprintf(os.Stderr, "%s: warm up for at most %v\n", name, s.warmUp)
		if peers[name], err = programs.start(ctx, name); err != nil {
			delete(peers, name)
			return fmt.Errorf("%s: %w", name, err)
		}
		if queues[name], err = createQueue(ctx, peers[name], "bench"); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		w, err := s.stabilize(name, func(length time.Duration) ([]float64, float64, error) {
			one, err := loadSQS(ctx, peers[name], queues[name], slices.Max(s.clients), length)
			if err != nil {
				return nil, 0, err
			}
			return []float64{one.rate()}, one.stolen(), nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		warmUps[name] = []warmth{w}
	}
	samples := map[int]map[string][]sqsSample{}
	for pass := range s.passes {
		for _, clients := range s.clients {
			if samples[clients] == nil {
				samples[clients] = map[string][]sqsSample{}
			}
			fmt.Fprintf(os.Stderr, "pass %d of %d, %s\n", pass+1, s.passes, plainCount(clients, "client"))
			kept, err := s.sqsRow(pass, func(name string) (sqsSample, error) {
				return loadSQS(ctx, peers[name], queues[name], clients, s.produce)
			})
			if err != nil {
				return err
			}
			for name, one := range kept {
				samples[clients][name] = append(samples[clients][name], one)
			}
		}
	}
	printWarmUps(os.Stdout, warmUps, s.mostSteal, "the requests per second")
	for _, clients := range s.clients {
		printSQS(os.Stdout, s.peers, clients, samples[clients])
	}
	fmt.Printf("Each client sends a message of %s B, receives one and deletes it. Medians of the passes; ÷ is the first peer's value divided by the other's.\n",
		measure.Count(sqsBody))
	fmt.Println(stealLegend(s.mostSteal))
	return nil
}

// sqsRow lets the peers alternate at a load, and returns the attempt with the least steal.
func (s *settings) sqsRow(pass int, load func(peer string) (sqsSample, error)) (map[string]sqsSample, error) {
	return leastStolen(s.mostSteal, func() (map[string]sqsSample, float64, error) {
		attempt, steal := map[string]sqsSample{}, 0.0
		for _, name := range measure.Rotated(s.peers, pass) {
			one, err := load(name)
			if err != nil {
				return nil, 0, fmt.Errorf("%s: %w", name, err)
			}
			fmt.Fprintf(os.Stderr, "  %s: %s requests/s; steal %s\n", name, measure.Count(int(one.rate())), percent(one.stolen()))
			attempt[name], steal = one, max(steal, one.stolen())
		}
		return attempt, steal, nil
	})
}

// loadSQS lets clients work for a while. Each client finishes its last round of sqsActions, so the
// queue is empty afterwards.
func loadSQS(ctx context.Context, p *peer, queue string, clients int, d time.Duration) (sqsSample, error) {
	ctx, cancel := context.WithTimeout(ctx, d+readyTimeout)
	defer cancel()
	workers := make([]*sqsWorker, clients)
	for i := range workers {
		c, err := dialSQS(ctx, p.sqs[i%len(p.sqs)])
		if err != nil {
			return sqsSample{}, err
		}
		workers[i] = &sqsWorker{sqsClient: c, queue: queue, latencies: make([][]time.Duration, len(sqsActions))}
	}
	text := base64.StdEncoding.EncodeToString(measure.Payload()[:1<<20])
	m, err := measure.Start(p.pids)
	if err != nil {
		return sqsSample{}, err
	}
	errs := make([]error, clients)
	var working sync.WaitGroup
	for i, w := range workers {
		working.Go(func() {
			for errs[i] == nil && time.Since(m.Since) < d {
				at := rand.IntN(len(text) - sqsBody)
				errs[i] = w.work(text[at : at+sqsBody])
			}
		})
	}
	working.Wait()
	s := sqsSample{latencies: make([][]time.Duration, len(sqsActions)+1)}
	if s.elapsed, s.cost, err = m.Stop(); err != nil {
		return s, err
	}
	for _, w := range workers {
		_ = w.conn.Close()
		for i, some := range w.latencies {
			s.latencies[i] = append(s.latencies[i], some...)
			s.latencies[len(sqsActions)] = append(s.latencies[len(sqsActions)], some...)
		}
	}
	for _, all := range s.latencies {
		slices.Sort(all)
	}
	return s, errors.Join(errs...)
}

// sqsWorker is a client and its latencies by action.
type sqsWorker struct {
	*sqsClient

	queue     string
	latencies [][]time.Duration
}

// work does each of sqsActions once. A receive can be empty, if another client was quicker.
func (w *sqsWorker) work(body string) error {
	if _, err := w.timed(0, `{"QueueUrl":"`, w.queue, `","MessageBody":"`, body, `"}`); err != nil {
		return err
	}
	receipt := ""
	for receipt == "" {
		answer, err := w.timed(1, `{"QueueUrl":"`, w.queue, `","WaitTimeSeconds":20}`)
		if err != nil {
			return err
		}
		receipt = member(answer, "ReceiptHandle")
	}
	_, err := w.timed(2, `{"QueueUrl":"`, w.queue, `","ReceiptHandle":"`, receipt, `"}`)
	return err
}

func (w *sqsWorker) timed(action int, parameters ...string) ([]byte, error) {
	begun := time.Now()
	answer, err := w.ask(sqsActions[action], parameters...)
	w.latencies[action] = append(w.latencies[action], time.Since(begun))
	return answer, err
}
