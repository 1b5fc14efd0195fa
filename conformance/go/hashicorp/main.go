// One node of hashicorp/raft for `npm run bench -- --replica`. It has the arguments and the protocol of bench/src/replica/node.ts.
package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

type counter struct{ count atomic.Int64 }

func (c *counter) Apply(*raft.Log) any                 { return c.count.Add(1) }
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return snapshot(c.count.Load()), nil }

func (c *counter) Restore(source io.ReadCloser) error {
	var count int64
	err := binary.Read(source, binary.BigEndian, &count)
	c.count.Store(count)
	return err
}

type snapshot int64

func (s snapshot) Release() {}

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	check(binary.Write(sink, binary.BigEndian, int64(s)))
	return sink.Close()
}

type load struct{ Bytes, InFlight, DurationMs int }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func start(index int, addresses []string, dataDir string, machine raft.FSM) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(addresses[index])
	config.LogOutput = io.Discard
	// The largest batches that the library allows. The default is 64 commands.
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024
	snapshots := must(raft.NewFileSnapshotStore(dataDir, 2, io.Discard))
	store := must(raftboltdb.NewBoltStore(filepath.Join(dataDir, "raft.db")))
	transport := must(raft.NewTCPTransport(addresses[index], nil, 3, 10*time.Second, io.Discard))
	var cluster raft.Configuration
	for _, address := range addresses {
		cluster.Servers = append(cluster.Servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	check(raft.BootstrapCluster(config, store, store, snapshots, transport, cluster))
	return must(raft.NewRaft(config, machine, must(raft.NewLogCache(4096, store)), store, snapshots, transport))
}

func run(node *raft.Raft, request load) map[string]any {
	command := make([]byte, request.Bytes)
	began := time.Now()
	latencies := make([][]time.Duration, request.InFlight)
	var workers sync.WaitGroup
	for i := range latencies {
		workers.Go(func() {
			for since := began; since.Sub(began).Milliseconds() < int64(request.DurationMs); {
				check(node.Apply(command, 0).Error())
				now := time.Now()
				latencies[i] = append(latencies[i], now.Sub(since))
				since = now
			}
		})
	}
	workers.Wait()
	seconds := time.Since(began).Seconds()
	all := slices.Concat(latencies...)
	slices.Sort(all)
	return map[string]any{"commands": len(all), "perSecond": float64(len(all)) / seconds, "p99Ms": all[len(all)*99/100].Seconds() * 1000}
}

func main() {
	machine := &counter{}
	node := start(must(strconv.Atoi(os.Args[1])), strings.Split(os.Args[2], ","), os.Args[3], machine)
	output := json.NewEncoder(os.Stdout)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request *load
		check(json.Unmarshal(lines.Bytes(), &request))
		if request == nil {
			check(output.Encode(map[string]any{"isLeader": node.State() == raft.Leader, "count": machine.count.Load()}))
		} else {
			check(output.Encode(run(node, *request)))
		}
	}
}
