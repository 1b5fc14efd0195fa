package main

import (
	"log"
	"math"
	"math/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type result struct {
	Writes    int     `json:"writes"`
	PerSecond float64 `json:"perSecond"`
	P50       float64 `json:"p50"`
	P99       float64 `json:"p99"`
	ListMs    float64 `json:"listMs"`
}

type cluster struct {
	clients              []*clientv3.Client
	pods, leases, events *resource
	watchers             []*watcher
	eventLease           clientv3.LeaseID
	lastEvent            atomic.Int64
	compacted            int64
}

func newCluster(clients []*clientv3.Client) *cluster {
	c := &cluster{
		clients:    clients,
		pods:       newResource("pods", *podCount, *podBytes),
		leases:     newResource("leases", *leaseCount, *leaseBytes),
		events:     newResource("events", 0, *eventBytes),
		eventLease: must(clients[0].Grant(ctx, 24*3600)).ID,
	}
	revision := max(c.pods.fill(clients[0]), c.leases.fill(clients[0]))
	for _, client := range clients {
		// After a write of its own, the member has applied all objects.
		must(client.Grant(ctx, 24*3600))
		for _, r := range []*resource{c.pods, c.leases, c.events} {
			w := &watcher{resource: r}
			c.watchers = append(c.watchers, w)
			go w.run(client.Watch(ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(revision+1)))
		}
	}
	return c
}

func (c *cluster) write(number int) {
	client := c.clients[number%len(c.clients)]
	switch choice := rand.Intn(100); {
	case choice < *podPercent:
		c.pods.update(client)
	case choice < *podPercent+*leasePercent:
		c.leases.update(client)
	default:
		c.events.write(client, int(c.lastEvent.Add(1)), 0, clientv3.WithLease(c.eventLease))
	}
}

// watchedRevision returns the revision up to which all watchers have received their events, or 0 before any write.
func (c *cluster) watchedRevision() int64 {
	revision := int64(math.MaxInt64)
	for _, w := range c.watchers {
		if w.resource.writes.Load() > 0 {
			revision = min(revision, w.revision.Load())
		}
	}
	if revision == math.MaxInt64 {
		return 0
	}
	return revision
}

// compact removes the history that all watchers have received.
func (c *cluster) compact() {
	if revision := c.watchedRevision(); revision > c.compacted {
		must(c.clients[0].Compact(ctx, revision, clientv3.WithCompactPhysical()))
		c.compacted = revision
	}
}

func (c *cluster) awaitEvents() {
	for _, w := range c.watchers {
		for start := time.Now(); w.events.Load() != w.resource.writes.Load(); time.Sleep(time.Millisecond) {
			if time.Since(start) > time.Minute {
				log.Fatalf("%s has %d events for %d writes", w.resource.prefix, w.events.Load(), w.resource.writes.Load())
			}
		}
	}
}

func millisecondsSince(start time.Time) float64 { return time.Since(start).Seconds() * 1000 }

// run runs a phase. "full", "paced" and "light" have a compaction and a list; "light" has one writer for each member.
// "list" and "hash" write at the rate while that call runs. "compact" only removes the history of the earlier phases.
func (c *cluster) run(name string) (r result) {
	duration := time.Duration(*seconds) * time.Second
	read := func() {
		start := time.Now()
		if name == "hash" {
			must(c.clients[0].HashKV(ctx, c.clients[0].Endpoints()[0], 0))
		} else {
			must(0, c.pods.list(ctx, c.clients[0]))
		}
		r.ListMs = millisecondsSince(start)
	}
	var background sync.WaitGroup
	var isOver atomic.Bool
	switch name {
	case "compact":
		c.compact()
		return r
	case "list", "hash":
		background.Go(func() { read(); isOver.Store(true) })
	default:
		background.Go(func() { time.Sleep(duration / 4); c.compact() })
		background.Go(func() { time.Sleep(duration / 2); read() })
		background.Go(func() { time.Sleep(duration); isOver.Store(true) })
	}
	start := time.Now()
	latencies := c.writeUntil(&isOver, map[string]int{"full": *writers, "light": len(c.clients)}[name])
	c.awaitEvents()
	r.Writes = len(latencies)
	r.PerSecond = float64(r.Writes) / time.Since(start).Seconds()
	background.Wait()
	slices.Sort(latencies)
	r.P50, r.P99 = latencies[r.Writes/2], latencies[r.Writes*99/100]
	return r
}

// writeUntil returns the latencies. Without writers, the writes are paced, and do not wait for the earlier ones.
func (c *cluster) writeUntil(isOver *atomic.Bool, writerCount int) (latencies []float64) {
	var lock sync.Mutex
	var writes sync.WaitGroup
	measure := func(number int) {
		start := time.Now()
		c.write(number)
		lock.Lock()
		defer lock.Unlock()
		latencies = append(latencies, millisecondsSince(start))
	}
	start := time.Now()
	if writerCount == 0 {
		for number := 0; number == 0 || !isOver.Load(); number++ {
			time.Sleep(time.Duration(number)*time.Second/time.Duration(*rate) - time.Since(start))
			writes.Go(func() { measure(number) })
		}
	} else {
		for number := range writerCount {
			writes.Go(func() {
				for !isOver.Load() {
					measure(number)
				}
			})
		}
	}
	writes.Wait()
	return latencies
}
