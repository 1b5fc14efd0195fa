// In these cases, one connection carries many calls and the keep-alives of its sessions, as that of a proxy does.

package main

import (
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

func manyCalls(t *trial) {
	client, data := t.connect(), t.store("values/", mb, size(20*kb, kb))
	session := t.newSession(client)
	t.begin()
	t.atOnce(size(20_000, 12_000), func(index int) { t.get(client, data, index%data.count) })
	t.requireAlive(session)
}

func manyWatches(t *trial) {
	client, watches := t.connect(), make([]clientv3.WatchChan, size(20_000, 2000))
	session := t.newSession(client)
	t.begin()
	t.atOnce(len(watches), func(index int) { watches[index] = t.watch(client, t.prefix+"watched") })
	t.requireEvent(watches, t.put(client, t.prefix+"watched", string(make([]byte, 20*kb))))
	t.requireAlive(session)
}

func manyLargePuts(t *trial) {
	client, data := t.connect(), t.newDataset("uploads/", size(300*mb, 50*mb), mb)
	session := t.newSession(client)
	t.begin()
	puts := start(func() {
		t.atOnce(data.count, func(index int) { t.put(client, data.key(index), string(data.value(index))) })
	})
	repeatUntil(puts, func() { t.within(fastCallLimit(), "a renewal", func() { t.requireAlive(session) }) })
	for index := range data.count {
		t.get(client, data, index)
	}
}

// lockWaiters queues sessions in the server's lock service. Each session must then hold the lock alone.
func lockWaiters(t *trial) {
	// In etcd, a waiter watches its predecessor from a revision.
	defer t.keepHistory()()
	client, waiters := t.connect(), size(900, 200)
	locks := v3lockpb.NewLockClient(client.ActiveConnection())
	queue := t.watch(client, t.prefix+"lock/", clientv3.WithFilterDelete())
	allQueued := start(func() {
		for count := 0; count < waiters; {
			count += len(t.nextEvents(queue))
		}
	})
	var holders atomic.Int32
	t.begin()
	t.atOnce(waiters, func(int) {
		session := t.newSession(client)
		_, err := locks.Lock(t.ctx, &v3lockpb.LockRequest{Name: []byte(t.prefix + "lock"), Lease: int64(session.Lease())})
		t.check("a lock", err)
		t.require(holders.Add(1) == 1, "two sessions hold the lock")
		t.await(allQueued)
		t.requireAlive(session)
		holders.Add(-1)
		t.check("the release of the lock", session.Close())
	})
}
