// Command faultload calls one member with etcd's official client until it gets SIGTERM. It then prints the failed calls,
// the longest call and the number of writes that were applied more often than they were sent.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	// Each client starts a call after this pause, so 60 clients send 1,000 a second.
	pause       = 60 * time.Millisecond
	warmUp      = time.Second
	callTimeout = 10 * time.Second
	leaseTTL    = 10
)

var clientsByKind = map[string]int{"put": 60, "txn": 10, "get": 10, "renew": 10}

type result struct {
	sync.Mutex
	Calls     int            `json:"calls"`
	Failed    map[string]int `json:"failed"`
	Errors    map[string]int `json:"errors"`
	LongestMs float64        `json:"longestMs"`
	Twice     int64          `json:"twice"`
	Lost      int64          `json:"lost"`
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: faultload ENDPOINT")
		os.Exit(2)
	}
	running, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	total := result{Failed: map[string]int{}, Errors: map[string]int{}}
	var ready, done sync.WaitGroup
	for kind, count := range clientsByKind {
		for i := range count {
			ready.Add(1)
			done.Go(func() {
				time.Sleep(pause * time.Duration(i) / time.Duration(count))
				runClient(running, kind, fmt.Sprintf("fault/%d/%s/%d", os.Getpid(), kind, i), ready.Done, &total)
			})
		}
	}
	ready.Wait()
	// The first calls wait for the connections of all clients.
	time.Sleep(warmUp)
	total.Lock()
	total.LongestMs = 0
	total.Unlock()
	fmt.Fprintln(os.Stderr, "ready")
	done.Wait()
	check(json.NewEncoder(os.Stdout).Encode(&total))
}

func runClient(running context.Context, kind, key string, onReady func(), total *result) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}, Logger: zap.NewNop()})
	check(err)
	defer client.Close()
	call := callOf(client, kind, key)
	onReady()
	var sent, acknowledged int64
	for ticks := time.Tick(pause); running.Err() == nil; <-ticks {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		start := time.Now()
		err := call(ctx)
		cancel()
		total.record(kind, time.Since(start), err)
		sent++
		if err == nil {
			acknowledged++
		}
	}
	if kind != "put" && kind != "txn" {
		return
	}
	// The version of a key counts its writes.
	found, err := client.Get(context.Background(), key)
	check(err)
	var version int64
	if len(found.Kvs) > 0 {
		version = found.Kvs[0].Version
	}
	total.Lock()
	defer total.Unlock()
	total.Twice += max(0, version-sent)
	total.Lost += max(0, acknowledged-version)
}

func callOf(client *clientv3.Client, kind, key string) func(context.Context) error {
	var lease *clientv3.LeaseGrantResponse
	var err error
	if kind == "renew" {
		lease, err = client.Grant(context.Background(), leaseTTL)
		check(err)
	}
	return func(ctx context.Context) (err error) {
		switch kind {
		case "put":
			_, err = client.Put(ctx, key, "value")
		case "txn":
			exists := clientv3.Compare(clientv3.Version(key), ">", -1)
			_, err = client.Txn(ctx).If(exists).Then(clientv3.OpPut(key, "value")).Commit()
		case "get":
			_, err = client.Get(ctx, key)
		default:
			_, err = client.KeepAliveOnce(ctx, lease.ID)
		}
		return err
	}
}

func (total *result) record(kind string, took time.Duration, err error) {
	total.Lock()
	defer total.Unlock()
	total.Calls++
	total.LongestMs = max(total.LongestMs, float64(took.Microseconds())/1000)
	if err != nil {
		total.Failed[kind]++
		total.Errors[err.Error()]++
	}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
