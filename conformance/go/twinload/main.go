// Command twinload uses a cluster with etcd's official client, and checks what the cluster responds. One client stays
// with each member, and further clients know all members.
//
// For each line on stdin, the command waits until all clients work again. It then prints one line of JSON with what has
// happened since the previous line.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const (
	roamingClients = 4
	settleTimeout  = time.Minute
	pollInterval   = 50 * time.Millisecond
)

func main() {
	endpoints := os.Args[1:]
	if len(endpoints) == 0 {
		fmt.Fprintln(os.Stderr, "usage: twinload ENDPOINT...")
		os.Exit(2)
	}
	record := newRecord()
	var users []*user
	for i := range len(endpoints) + roamingClients {
		if i < len(endpoints) {
			users = append(users, startUser(fmt.Sprintf("client of node%d", i+1), dial(endpoints[i:i+1]), record))
			continue
		}
		roaming := startUser(fmt.Sprintf("roaming client %d", i+1-len(endpoints)), dial(endpoints), record)
		go roaming.lockForever()
		users = append(users, roaming)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		settle(users, record)
		check(json.NewEncoder(os.Stdout).Encode(record.takeTally()))
	}
}

func dial(endpoints []string) *clientv3.Client {
	// With gRPC's default, a client finds a restarted member up to several seconds late, by chance.
	reconnect := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1, MaxDelay: 100 * time.Millisecond},
		MinConnectTimeout: 20 * time.Second,
	}
	options := []grpc.DialOption{grpc.WithConnectParams(reconnect)}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: options})
	check(err)
	return client
}

// settle waits until all earlier calls have ended, and each client has written and has watched its write.
func settle(users []*user, record *record) {
	since := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	var done sync.WaitGroup
	for _, user := range users {
		done.Go(func() {
			for !user.hasWorkedSince(since) {
				if ctx.Err() != nil {
					record.addProblem("the %s does not work again after %v", user.name, settleTimeout)
					return
				}
				time.Sleep(pollInterval)
			}
		})
	}
	done.Wait()
	record.verifyWrites(ctx, users[len(users)-1].client)
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
