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
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const (
	roamingClients = 4
	// The number of roaming watches without events, for each member.
	idleWatches    = 15
	streamDelayMax = 200 * time.Millisecond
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
	var own, roaming []*watch
	shared := dial(endpoints, grpc.WithChainStreamInterceptor(delayStream))
	for i := range endpoints {
		user := startUser(fmt.Sprintf("client of node%d", i+1), dial(endpoints[i:i+1]), record)
		users = append(users, user)
		own = append(own, startWatch(user.name, allKeys, user.client, record))
		roaming = append(roaming, startWatch("roaming watcher", allKeys, shared, record))
		for range idleWatches {
			roaming = append(roaming, startWatch("idle watcher", unusedKey, shared, record))
		}
	}
	sessions := newSessions(users, dial(endpoints), record)
	for i := range roamingClients {
		user := startUser(fmt.Sprintf("roaming client %d", i+1), dial(endpoints), record)
		go user.lockForever()
		go user.waitForever("Lock", callLock)
		go user.waitForever("Campaign", callCampaign)
		users = append(users, user)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		settle(users, sessions, own, roaming, record)
		check(json.NewEncoder(os.Stdout).Encode(record.takeTally()))
	}
}

// delayStream stands for the network and for a busy client. Without it, a watch would reach the next member before that
// member has noticed the fault.
func delayStream(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string,
	open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	time.Sleep(rand.N(streamDelayMax))
	return open(ctx, description, connection, method, options...)
}

func dial(endpoints []string, options ...grpc.DialOption) *clientv3.Client {
	// With gRPC's default, a client finds a restarted member up to several seconds late, by chance.
	reconnect := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 250 * time.Millisecond, Multiplier: 1, MaxDelay: 250 * time.Millisecond},
		MinConnectTimeout: 20 * time.Second,
	}
	options = append(options, grpc.WithConnectParams(reconnect))
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: options})
	check(err)
	return client
}

// settle waits until all earlier calls have ended, each client has written, each session lives, and each watch has the writes.
func settle(users []*user, sessions []*session, own, roaming []*watch, record *record) {
	since := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	waitFor := func(name string, works func() bool) {
		for !works() {
			if ctx.Err() != nil {
				record.addProblem("the %s does not work again after %v", name, settleTimeout)
				return
			}
			time.Sleep(pollInterval)
		}
	}
	for _, user := range users {
		waitFor(user.name, func() bool { return user.hasWorkedSince(since) })
	}
	var settling sync.WaitGroup
	defer settling.Wait()
	for _, session := range sessions {
		settling.Go(func() { session.settle(ctx) })
	}
	revision := record.newest().revision
	for _, watch := range slices.Concat(own, roaming) {
		waitFor("watch of the "+watch.name, func() bool { return watch.hasReached(revision) })
	}
	// The client gives new streams to the members in turn. So each fault meets as many roaming watches on each member.
	for _, watch := range roaming {
		watch.reopen()
	}
	for _, watch := range roaming {
		waitFor("watch of the "+watch.name, watch.isCreated.Load)
	}
	record.verifyWrites(ctx, users[len(users)-1].client)
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
