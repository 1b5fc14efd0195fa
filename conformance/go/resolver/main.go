// Command resolver runs etcd's gRPC resolver for a service, and prints a line with the addresses after each update.
// The resolver logs to the standard error when its watch ends.
package main

import (
	"fmt"
	"log"
	"net/url"
	"os"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	etcdresolver "go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc/resolver"
)

// printer takes the place of the gRPC connection that the resolver updates.
type printer struct{ resolver.ClientConn }

func (printer) UpdateState(state resolver.State) error {
	var addresses []string
	for _, endpoint := range state.Endpoints {
		addresses = append(addresses, endpoint.Addresses[0].Addr)
	}
	slices.Sort(addresses)
	fmt.Println(addresses)
	return nil
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: resolver host:port service")
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}})
	if err != nil {
		log.Fatal(err)
	}
	builder, err := etcdresolver.NewBuilder(client)
	if err != nil {
		log.Fatal(err)
	}
	target := resolver.Target{URL: url.URL{Scheme: builder.Scheme(), Path: "/" + os.Args[2]}}
	if _, err := builder.Build(target, printer{}, resolver.BuildOptions{}); err != nil {
		log.Fatal(err)
	}
	<-client.Ctx().Done()
}
