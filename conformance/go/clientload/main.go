// Command clientload measures etcd's official client for Go. It takes the same arguments and prints the same result as bench/src/client/load.ts.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const valueBytes = 256

type operation func(i int) error

func main() {
	if len(os.Args) != 5 {
		fmt.Fprintln(os.Stderr, "usage: clientload ENDPOINT put|get|txn|watch|events COUNT CONCURRENCY")
		os.Exit(2)
	}
	count, concurrency := number(os.Args[3]), number(os.Args[4])
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}})
	check(err)
	defer client.Close()
	ctx := context.Background()
	value := strings.Repeat("x", valueBytes)
	key := func(i int) string { return fmt.Sprintf("load/%d", i%10000) }
	if os.Args[2] == "events" {
		measureEvents(ctx, client, count)
		return
	}
	operations := map[string]operation{
		"put": func(i int) error {
			_, err := client.Put(ctx, key(i), value)
			return err
		},
		"get": func(i int) error {
			_, err := client.Get(ctx, key(i))
			return err
		},
		"txn": func(i int) error {
			_, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version(key(i)), ">", -1)).Then(clientv3.OpPut(key(i), value)).Commit()
			return err
		},
	}
	if os.Args[2] == "watch" {
		operations["watch"] = putUntilEvent(ctx, client, value)
	}
	run(operations[os.Args[2]], max(count/10, 1), concurrency)
	before := processorSeconds()
	start := time.Now()
	latencies := run(operations[os.Args[2]], count, concurrency)
	report(count, time.Since(start), processorSeconds()-before, latencies)
}

// putUntilEvent starts a watch, and returns an operation that writes its key and waits for the event.
func putUntilEvent(ctx context.Context, client *clientv3.Client, value string) operation {
	const key = "watched"
	responses := client.Watch(ctx, key, clientv3.WithCreatedNotify())
	<-responses
	return func(int) error {
		if _, err := client.Put(ctx, key, value); err != nil {
			return err
		}
		response := <-responses
		return response.Err()
	}
}

// measureEvents reads the history of the keys that the load `put` has written.
func measureEvents(ctx context.Context, client *clientv3.Client, count int) {
	before := processorSeconds()
	start := time.Now()
	seen := 0
	for response := range client.Watch(ctx, "load/", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		check(response.Err())
		for _, event := range response.Events {
			if len(event.Kv.Value) > 0 {
				seen++
			}
		}
		if seen >= count {
			break
		}
	}
	report(count, time.Since(start), processorSeconds()-before, []float64{0})
}

func run(one operation, count, concurrency int) []float64 {
	latencies := make([]float64, count)
	next := make(chan int, concurrency)
	var workers sync.WaitGroup
	for range concurrency {
		workers.Go(func() {
			for i := range next {
				start := time.Now()
				check(one(i))
				latencies[i] = float64(time.Since(start).Microseconds()) / 1000
			}
		})
	}
	for i := range count {
		next <- i
	}
	close(next)
	workers.Wait()
	return latencies
}

func report(count int, took time.Duration, processor float64, latencies []float64) {
	sort.Float64s(latencies)
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"perSecond":       float64(count) / took.Seconds(),
		"p50":             latencies[len(latencies)/2],
		"p99":             latencies[len(latencies)*99/100],
		"processorMicros": processor * 1e6 / float64(count),
	}))
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
