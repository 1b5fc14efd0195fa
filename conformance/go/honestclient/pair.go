// Two cases run at once on one server, while a background client overwrites keys and compacts.

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
)

const (
	// A round of the background client takes a second, unless the server is slower.
	roundPuts            = 60
	backgroundValueBytes = 100 * kb
	backgroundKeys       = 5
	roundsMin            = 8
	// The background client pauses after this many rounds without a compaction, so that its history fits the quota.
	keptRoundsMax = 3
)

type pair struct {
	prepared, historyUsers sync.WaitGroup
	begun                  chan struct{}
	lock                   sync.Mutex
	result                 *result
}

func runPair(cases ...testCase) func(*trial) {
	return func(t *trial) {
		p := &pair{begun: make(chan struct{}), result: &t.result}
		// A part of the pair has its own keys, and its failure cancels all parts.
		part := func(name string) *trial {
			cancel := func(err error) { t.cancel(fmt.Errorf("%s: %w", name, err)) }
			return &trial{ctx: t.ctx, cancel: cancel, prefix: name + "/", pair: p}
		}
		p.prepared.Add(len(cases))
		casesDone := start(func() { t.atOnce(len(cases), func(index int) { cases[index].run(part(cases[index].Name)) }) })
		t.await(start(p.prepared.Wait))

		background, client := part("the background client"), t.connect()
		// The first compaction removes this round while the cases begin.
		revision := background.writeRound(client)
		t.begin()
		close(p.begun)
		writes := start(func() { background.writeAndCompact(client, revision, casesDone) })
		sizes := start(func() { t.sampleDatabase(client, writes) })
		// The result is complete only when no goroutine writes it.
		defer func() { <-sizes }()
		t.await(casesDone)
		t.result.ElapsedMs = time.Since(t.began).Milliseconds()
		t.await(writes)
		alarms, err := client.AlarmList(t.ctx)
		t.check("the list of alarms", err)
		t.require(len(alarms.Alarms) == 0, "the server has raised alarms: %v", alarms.Alarms)
	}
}

func (t *trial) sampleDatabase(client *clientv3.Client, done <-chan struct{}) {
	maintenance := pb.NewMaintenanceClient(client.ActiveConnection())
	repeatUntil(done, func() {
		response, err := maintenance.Status(t.ctx, &pb.StatusRequest{})
		t.check("the status", err)
		t.result.DatabaseBytes = max(t.result.DatabaseBytes, response.DbSize)
	})
}

// writeAndCompact outlasts the cases, and writes more than the free part of the quota.
func (t *trial) writeAndCompact(client *clientv3.Client, revision int64, casesDone <-chan struct{}) {
	historyFree := start(t.pair.historyUsers.Wait)
	for rounds := 0; rounds < roundsMin || rounds*roundPuts*backgroundValueBytes <= *freeBytes || !isClosed(casesDone); {
		t.compact(client, revision)
		for kept := 0; kept == 0 || kept < keptRoundsMax && !isClosed(historyFree); kept++ {
			revision = t.writeRound(client)
			rounds++
		}
		t.await(historyFree)
	}
}

// writeRound returns the revision of its last put.
func (t *trial) writeRound(client *clientv3.Client) (revision int64) {
	data, began := t.newDataset("", backgroundKeys*backgroundValueBytes, backgroundValueBytes), time.Now()
	for put := range roundPuts {
		revision = t.put(client, data.key(put%data.count), string(data.value(put%data.count)))
		time.Sleep(time.Until(began.Add(time.Duration(put+1) * time.Second / roundPuts)))
	}
	return revision
}

// keepHistory protects the revisions after the call of begin from compactions, until the case calls the result.
// A case calls keepHistory before begin.
func (t *trial) keepHistory() (release func()) {
	if t.pair == nil {
		return func() {}
	}
	t.pair.historyUsers.Add(1)
	return t.pair.historyUsers.Done
}

// awaitHistory waits until the other case of a pair allows compactions.
func (t *trial) awaitHistory() {
	if t.pair != nil {
		t.await(start(t.pair.historyUsers.Wait))
	}
}

// compact accepts that another client of a pair has already compacted the revision.
func (t *trial) compact(client *clientv3.Client, revision int64, options ...clientv3.CompactOption) {
	_, err := client.Compact(t.ctx, revision, options...)
	if t.pair == nil || !errors.Is(err, rpctypes.ErrCompacted) {
		t.check("a compaction", err)
	}
}

// A repeatCounter counts the calls that grpc-go repeats by itself after a refusal.
type repeatCounter struct{ atomic.Int32 }

func (counter *repeatCounter) HandleRPC(_ context.Context, event stats.RPCStats) {
	if begin, isBegin := event.(*stats.Begin); isBegin && begin.IsTransparentRetryAttempt {
		counter.Add(1)
	}
}
func (*repeatCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*repeatCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*repeatCounter) HandleConn(context.Context, stats.ConnStats)                       {}

// listSlowly lists a dataset over a slow link. In a pair, the server may end the response to free its quota.
func (t *trial) listSlowly(link *slowLink, data *dataset) {
	var repeats repeatCounter
	client := t.connect(over(link), func(config *clientConfig) {
		config.DialOptions = append(config.DialOptions, grpc.WithStatsHandler(&repeats))
	})
	response, err := client.Get(t.ctx, data.prefix, clientv3.WithPrefix())
	if t.pair != nil && isUnavailable(err) {
		repeats.Add(1)
		response, err = client.Get(t.ctx, data.prefix, clientv3.WithPrefix())
	}
	if t.pair == nil || repeats.Load() == 0 {
		t.verifyRange(data, response, err)
		return
	}
	t.check("the repeated range", err)
	t.pair.lock.Lock()
	t.pair.result.Repeats += int(repeats.Load())
	t.pair.lock.Unlock()
	// The case may have changed the last keys since the first attempt.
	unchanged := *data
	unchanged.count -= changedKeys
	t.verify(&unchanged, response.Kvs[:min(unchanged.count, len(response.Kvs))])
}

func isUnavailable(err error) bool {
	var known rpctypes.EtcdError
	return status.Code(err) == codes.Unavailable || errors.As(err, &known) && known.Code() == codes.Unavailable
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
