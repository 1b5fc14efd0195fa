package main

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	sessionsMin   = 100
	sessionTTLMin = 2
	sessionTTLMax = 15
	// The client looks for due renewals twice a second.
	renewalInterval = 500 * time.Millisecond
)

// A session keeps a lease alive on a stream of its own. It stays lost until the next step, so a step counts it once.
type session struct {
	name string
	ttl  int64
	// The first stream of each step uses `home`, so that each fault meets as many sessions on each member.
	home, later *clientv3.Client
	record      *record

	lessor    clientv3.Lease
	lease     clientv3.LeaseID
	ended     chan struct{}
	streams   atomic.Int32
	renewedAt atomic.Pointer[time.Time]
}

// newSessions gives each member a session of each TTL that stays with it, and further sessions that know all members.
func newSessions(own []*user, roaming *clientv3.Client, record *record) (sessions []*session) {
	for set := 0; len(sessions) < sessionsMin; set++ {
		for _, user := range own {
			name, later := "roaming session beside the "+user.name, roaming
			if set == 0 {
				name, later = "session of the "+user.name, user.client
			}
			for ttl := int64(sessionTTLMin); ttl <= sessionTTLMax; ttl++ {
				sessions = append(sessions, &session{name: name, ttl: ttl, home: user.client, later: later, record: record})
			}
		}
	}
	return sessions
}

// sessionRemote chooses the connection of each stream.
type sessionRemote struct {
	pb.LeaseClient
	session *session
}

func (r sessionRemote) LeaseKeepAlive(ctx context.Context, options ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	if r.session.streams.Add(1) == 1 {
		return r.LeaseClient.LeaseKeepAlive(ctx, options...)
	}
	return clientv3.RetryLeaseClient(r.session.later).LeaseKeepAlive(ctx, options...)
}

// settle waits until no renewal is overdue. It replaces a lost lease, and returns a session that has left its member.
func (s *session) settle(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(pollInterval) {
		select {
		case <-s.ended:
			s.record.countLostLease(s.name)
			s.stop()
			s.lease = clientv3.NoLease
		default:
		}
		switch renewedAt := s.renewedAt.Load(); {
		case s.lessor == nil:
			s.start(ctx)
		case renewedAt == nil || time.Since(*renewedAt) > time.Duration(s.ttl)*time.Second/3+renewalInterval:
		case s.streams.Load() > 1 && s.later != s.home:
			s.stop()
			s.start(ctx)
		default:
			return
		}
	}
	s.record.addProblem("the %s does not work again after %v", s.name, settleTimeout)
}

func (s *session) stop() {
	check(s.lessor.Close())
	<-s.ended
	s.lessor, s.ended = nil, nil
}

func (s *session) start(ctx context.Context) {
	if s.lease == clientv3.NoLease {
		time.Sleep(rand.N(renewalInterval))
		granted, err := s.home.Grant(ctx, s.ttl)
		if err != nil {
			return
		}
		s.lease = granted.ID
	}
	s.streams.Store(0)
	s.renewedAt.Store(nil)
	remote := sessionRemote{clientv3.RetryLeaseClient(s.home), s}
	s.lessor = clientv3.NewLeaseFromLeaseClient(remote, s.home, time.Duration(s.ttl)*time.Second)
	responses, err := s.lessor.KeepAlive(context.Background(), s.lease)
	check(err)
	ended := make(chan struct{})
	s.ended = ended
	go func() {
		defer close(ended)
		for range responses {
			now := time.Now()
			s.renewedAt.Store(&now)
		}
	}()
}
