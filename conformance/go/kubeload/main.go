// Command kubeload uses a cluster as Kubernetes does, with one API server at each member.
//
// It stores the objects and prints a line. Then it runs a phase for each line of its input, and prints the result. All
// lines are JSON. It exits with 1 if an event is missing or wrong, or if a call fails in a run without listers.
package main

import (
	"crypto/tls"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoints    = flag.String("endpoints", "", "the client URLs of the members")
	podCount     = flag.Int("pods", 30000, "the number of pods")
	podBytes     = flag.Int("pod-bytes", 8000, "the size of a pod")
	podPercent   = flag.Int("pod-percent", 40, "the share of the writes that update a pod")
	leaseCount   = flag.Int("leases", 5000, "the number of node leases")
	leaseBytes   = flag.Int("lease-bytes", 500, "the size of a node lease")
	leasePercent = flag.Int("lease-percent", 50, "the share of the writes that update a node lease; the rest are events")
	eventBytes   = flag.Int("event-bytes", 700, "the size of an event")
	pageSize     = flag.Int64("page", 500, "the number of pods in a page of the list")
	seconds      = flag.Int("seconds", 20, "the duration of a phase")
	writers      = flag.Int("writers", 60, "the number of writers at full load")
	rate         = flag.Int("rate", 200, "the writes in a second of a paced phase")
	listers      = flag.Int("listers", 0, "the number of clients that keep listing in the phase listers")
	isPatient    = flag.Bool("patient", false, "repeats a call that a slow or failed member has not served")
	isRoaming    = flag.Bool("roaming", false, "each client knows all members")
	userFolder   = flag.String("user", "", "the folder of a user from quorate cert")
)

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect(endpoint string) *clientv3.Client {
	config := clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()}
	if *isRoaming {
		config.Endpoints = strings.Split(*endpoints, ",")
	}
	if folder := *userFolder; folder != "" {
		files := transport.TLSInfo{CertFile: folder + "/client.crt", KeyFile: folder + "/client.key", TrustedCAFile: folder + "/ca.crt"}
		config.TLS = must(files.ClientConfig())
	} else if strings.HasPrefix(endpoint, "https") {
		// Each member has generated its own certificate.
		config.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	return must(clientv3.New(config))
}

func main() {
	flag.Parse()
	var clients []*clientv3.Client
	for _, endpoint := range strings.Split(*endpoints, ",") {
		clients = append(clients, connect(endpoint))
	}
	cluster := newCluster(clients)
	soak := soak{cluster: cluster}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	must(0, output.Encode(result{}))
	for name := ""; input.Decode(&name) == nil; {
		switch name {
		case "listers":
			must(0, output.Encode(cluster.runListers()))
		case "soak":
			must(0, output.Encode(soak.runRound()))
		default:
			must(0, output.Encode(cluster.run(name)))
		}
	}
}
