package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	// Fifteen members share the machine. With more calls, two cores would be crowded in every step.
	callInterval = 600 * time.Millisecond
	callTimeout  = 3 * time.Second
	retryPause   = 500 * time.Millisecond
	leaseTTL     = 10
	lockHold     = 300 * time.Millisecond
	lockPause    = time.Second
)

// A user is one client with its writes, reads and lease.
type user struct {
	name   string
	client *clientv3.Client
	record *record

	mutex   sync.Mutex
	running map[*time.Time]bool
	// The start of the latest acknowledged write.
	wroteAt time.Time
	session *concurrency.Session
}

func startUser(name string, client *clientv3.Client, record *record) *user {
	u := &user{name: name, client: client, record: record, running: map[*time.Time]bool{}}
	go u.repeat("write", callInterval, u.write)
	go u.repeat("read", callInterval, u.read)
	go u.repeat("new watch", 2*callInterval, u.openWatch)
	go u.keepLeaseForever()
	return u
}

// repeat does not wait for earlier calls. Otherwise a server that refuses calls at once would fail more calls than a
// server that lets them time out.
func (u *user) repeat(kind string, interval time.Duration, call func(context.Context) error) {
	time.Sleep(rand.N(interval))
	for range time.Tick(interval) {
		go u.run(kind, call)
	}
}

func (u *user) run(kind string, call func(context.Context) error) {
	start := time.Now()
	u.locked(func() { u.running[&start] = true })
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	err := call(ctx)
	u.record.countCall(u.name, kind, time.Since(start), err)
	u.locked(func() { delete(u.running, &start) })
}

func (u *user) locked(work func()) {
	u.mutex.Lock()
	defer u.mutex.Unlock()
	work()
}

func (u *user) hasWorkedSince(since time.Time) bool {
	u.mutex.Lock()
	defer u.mutex.Unlock()
	for start := range u.running {
		if start.Before(since) {
			return false
		}
	}
	return u.wroteAt.After(since) && u.session != nil
}

func (u *user) write(ctx context.Context) error {
	start := time.Now()
	key, before := u.record.nextKey(), u.record.newest()
	response, err := u.client.Put(ctx, key, u.name)
	if err != nil {
		return err
	}
	u.record.acknowledge(write{key, response.Header.Revision}, before)
	u.locked(func() {
		if start.After(u.wroteAt) {
			u.wroteAt = start
		}
	})
	return nil
}

// read asks for the newest write that any client knows of.
func (u *user) read(ctx context.Context) error {
	known := u.record.newest()
	response, err := u.client.Get(ctx, known.key)
	if err == nil && known.revision > 0 && (len(response.Kvs) == 0 || response.Header.Revision < known.revision) {
		u.record.addProblem("stale read: the %s reads %d keys at revision %d, after the write of %s at revision %d",
			u.name, len(response.Kvs), response.Header.Revision, known.key, known.revision)
	}
	return err
}

// openWatch opens a new stream that requires a leader, as kube-apiserver does for each watch without a cache.
func (u *user) openWatch(ctx context.Context) error {
	watcher := clientv3.NewWatcher(u.client)
	defer watcher.Close()
	response := <-watcher.Watch(clientv3.WithRequireLeader(ctx), unusedKey, clientv3.WithCreatedNotify())
	if response.Created {
		return nil
	}
	return errors.Join(response.Err(), ctx.Err(), errors.New("not created"))
}

func (u *user) keepLeaseForever() {
	for ; ; time.Sleep(retryPause) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		lease, err := u.client.Grant(ctx, leaseTTL)
		cancel()
		if err != nil {
			continue
		}
		session, err := concurrency.NewSession(u.client, concurrency.WithLease(lease.ID), concurrency.WithTTL(leaseTTL))
		check(err)
		u.locked(func() { u.session = session })
		<-session.Done()
		u.locked(func() { u.session = nil })
		u.record.countLostLease(u.name)
		go session.Close()
	}
}

func (u *user) currentSession() (session *concurrency.Session) {
	u.locked(func() { session = u.session })
	return session
}

// lockForever writes while it holds the lock. The history then shows whether it was the only holder.
func (u *user) lockForever() {
	for ; ; time.Sleep(lockPause/2 + rand.N(lockPause)) {
		session := u.currentSession()
		if session == nil {
			continue
		}
		lock := concurrency.NewMutex(session, lockPrefix)
		ctx, cancel := context.WithTimeout(context.Background(), 2*callTimeout)
		err := lock.Lock(ctx)
		if err == nil {
			_, err = u.client.Txn(ctx).If(lock.IsOwner()).Then(clientv3.OpPut(holderKey, lock.Key())).Commit()
			time.Sleep(lockHold)
			err = errors.Join(err, lock.Unlock(ctx))
		}
		cancel()
		// The wait for another holder is not the cluster's.
		u.record.countCall(u.name, "lock", 0, err)
	}
}
