package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The events of a round are deleted after this number of further rounds.
const eventRounds = 2

type soakResult struct {
	Writes    int     `json:"writes"`
	P99       float64 `json:"p99"`
	SlowestMs float64 `json:"slowestMs"`
}

// A soak runs rounds during which members fail. Its data and its history do not grow after the first rounds.
type soak struct {
	*cluster
	eventLeases []clientv3.LeaseID
	// The revision at the start of the previous round.
	revision int64
}

// runRound compacts, lists and writes at the rate. It then checks that each acknowledged write is stored and watched.
func (s *soak) runRound() soakResult {
	client, duration := s.clients[0], time.Duration(*seconds)*time.Second
	s.replaceEventLease(client)
	var background sync.WaitGroup
	var isOver atomic.Bool
	time.AfterFunc(duration, func() { isOver.Store(true) })
	background.Go(func() { s.compactOlderRounds(client) })
	background.Go(func() {
		time.Sleep(duration / 2)
		retry(func(ctx context.Context) (int, error) { return 0, s.pods.list(ctx, client) })
	})
	latencies := s.writeUntil(&isOver, 0)
	background.Wait()
	s.awaitEvents()
	for _, r := range []*resource{s.pods, s.leases} {
		r.verifyRevisions(client)
	}
	slices.Sort(latencies)
	return soakResult{Writes: len(latencies), P99: latencies[len(latencies)*99/100], SlowestMs: slices.Max(latencies)}
}

// replaceEventLease revokes an old lease, because each election would extend its life.
func (s *soak) replaceEventLease(client *clientv3.Client) {
	s.eventLeases = append(s.eventLeases, s.eventLease)
	if len(s.eventLeases) > eventRounds {
		retry(func(ctx context.Context) (int, error) {
			_, err := client.Revoke(ctx, s.eventLeases[0])
			return 0, unless(err, rpctypes.ErrLeaseNotFound)
		})
		s.eventLeases = s.eventLeases[1:]
	}
	s.eventLease = retry(func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return client.Grant(ctx, 24*3600)
	}).ID
}

func (s *soak) compactOlderRounds(client *clientv3.Client) {
	revision := s.revision
	s.revision = s.watchedRevision()
	if revision > 0 {
		retry(func(ctx context.Context) (int, error) {
			_, err := client.Compact(ctx, revision)
			return 0, unless(err, rpctypes.ErrCompacted)
		})
	}
}

// verifyRevisions checks that each object has the revision of its last acknowledged write.
func (r *resource) verifyRevisions(client *clientv3.Client) {
	stored := map[string]int64{}
	for _, kv := range retry(func(ctx context.Context) (*clientv3.GetResponse, error) {
		return client.Get(ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	}).Kvs {
		stored[string(kv.Key)] = kv.ModRevision
	}
	for index := range r.objects {
		if key, written := r.key(index), r.objects[index].revision; stored[key] != written {
			log.Fatalf("%s was written at revision %d, but has the revision %d", key, written, stored[key])
		}
	}
}
