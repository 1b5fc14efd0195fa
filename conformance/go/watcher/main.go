// Command watcher watches a prefix with etcd's Go client, which resumes a watch by itself after the last event.
// conformance/src/clients/watcher.ts describes the arguments and the output.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: watcher host:port prefix revision")
		os.Exit(2)
	}
	fmt.Println("error", watch(os.Args[1], os.Args[2], os.Args[3]))
	os.Exit(1)
}

// watch returns the reason why the watch has ended.
func watch(endpoint, prefix, firstRevision string) error {
	revision, err := strconv.ParseInt(firstRevision, 10, 64)
	if err != nil {
		return err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer client.Close()
	for response := range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(revision)) {
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			fmt.Println("event", event.Kv.ModRevision)
		}
	}
	return errors.New("the client has closed the channel")
}
