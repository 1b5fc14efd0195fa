package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const (
	compactionInterval = 20 * time.Second
	loggedFailuresMax  = 10
)

// With listers, a failed call is counted, and the load continues.
var failedCalls, failedWrites atomic.Int64

func countFailure(err error) {
	if err != nil && failedCalls.Add(1) <= loggedFailuresMax {
		log.Print(err)
	}
}

type listersResult struct {
	Writes         int64   `json:"writes"`
	P99            float64 `json:"p99"`
	Lists          int64   `json:"lists"`
	CompactedLists int64   `json:"compactedLists"`
	FailedCalls    int64   `json:"failedCalls"`
	Alarms         int     `json:"alarms"`
}

// runListers writes at the rate and compacts, while each lister keeps listing the pods on its own connection.
func (c *cluster) runListers() listersResult {
	var background sync.WaitGroup
	var isOver atomic.Bool
	var lists, compactedLists atomic.Int64
	// The context has no deadline, because the server could end a call just before the phase ends.
	phase, cancel := context.WithCancel(ctx)
	time.AfterFunc(time.Duration(*seconds)*time.Second, func() { isOver.Store(true); cancel() })
	for number := range *listers {
		client := connect(c.clients[number%len(c.clients)].Endpoints()[0])
		defer client.Close()
		background.Go(func() {
			for phase.Err() == nil {
				switch err := c.pods.list(phase, client); {
				case err == nil:
					lists.Add(1)
				case err == rpctypes.ErrCompacted:
					compactedLists.Add(1)
				case phase.Err() == nil:
					countFailure(err)
				}
			}
		})
	}
	background.Go(func() { c.compactUntil(phase.Done()) })
	latencies := c.writeUntil(&isOver, 0)
	background.Wait()
	// A failed write may or may not have an event.
	if failedWrites.Load() == 0 {
		c.awaitEvents()
	}
	slices.Sort(latencies)
	return listersResult{
		Writes:         int64(len(latencies)) - failedWrites.Load(),
		P99:            latencies[len(latencies)*99/100],
		Lists:          lists.Load(),
		CompactedLists: compactedLists.Load(),
		FailedCalls:    failedCalls.Load(),
		Alarms:         len(must(c.clients[0].AlarmList(ctx)).Alarms),
	}
}

// compactUntil compacts as kube-apiserver does: it keeps the history of one interval, and does not wait for the removal.
func (c *cluster) compactUntil(done <-chan struct{}) {
	revision := must(c.clients[0].Get(ctx, "compact_rev_key")).Header.Revision
	for ticks := time.Tick(compactionInterval); ; {
		select {
		case <-done:
			return
		case <-ticks:
		}
		if revision > c.compacted {
			_, err := c.clients[0].Compact(ctx, revision)
			countFailure(err)
			c.compacted = revision
		}
		revision = c.watchedRevision()
	}
}
