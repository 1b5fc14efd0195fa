// In these cases, the server removes the revision of a response that it is still sending.

package main

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	changedKeys     = 10
	compactionLimit = 30 * time.Second
)

// changeLastKeys overwrites and deletes keys that a reader has not received yet. It returns the last revision.
func changeLastKeys(t *trial, client *clientv3.Client, data *dataset) (revision int64) {
	for index := data.count - changedKeys; index < data.count; index += 2 {
		t.deletePrefix(client, data.key(index), 1)
		revision = t.put(client, data.key(index+1), "changed")
	}
	return revision
}

func compactPhysically(t *trial, client *clientv3.Client) {
	t.compact(client, t.put(client, t.prefix+"last", ""), clientv3.WithCompactPhysical())
}

// defragment avoids Client.Defragment, whose second connection would count as a disconnection.
func defragment(t *trial, client *clientv3.Client) {
	_, err := pb.NewMaintenanceClient(client.ActiveConnection()).Defragment(t.ctx, &pb.DefragmentRequest{})
	t.check("the defragmentation", err)
}

// readerMeets compacts the revision of a slow reader, and then runs the steps. The reader must get the old values.
func readerMeets(steps ...func(*trial, *clientv3.Client)) func(*trial) {
	return func(t *trial) {
		admin, data, link := t.connect(), t.storeLong(), newSlowLink(500*kb)
		t.begin()
		t.awaitHistory()
		reader := start(func() { t.listSlowly(link, data) })
		t.await(link.receiving)
		t.compact(admin, changeLastKeys(t, admin, data))
		// A step may wait for the reader, so the reader must be fast enough to finish.
		link.setRate(size(5*mb, 20*mb))
		for _, step := range steps {
			step(t, admin)
		}
		link.setRate(1000 * mb)
		t.await(reader)
	}
}

// stoppedReader stops within a response, as a suspended process does. The server may disconnect this reader, which
// never notices the disconnection.
func stoppedReader(t *trial) {
	admin, data, link := t.connect(), t.storeLong(), newSlowLink(500*kb)
	t.begin()
	t.awaitHistory()
	start(func() { t.listSlowly(link, data) })
	t.await(link.receiving)
	link.setRate(0)
	changeLastKeys(t, admin, data)
	t.within(compactionLimit, "the physical compaction", func() { compactPhysically(t, admin) })
}

// passedReader is slow with a response that fits into memory, so a compaction neither waits for it nor ends it.
func passedReader(t *trial) {
	admin, data, link := t.connect(), t.store("long/", 8*mb, 50*kb), newSlowLink(500*kb)
	t.begin()
	t.awaitHistory()
	done := start(func() { t.listSlowly(link, data) })
	t.await(link.receiving)
	link.setRate(10 * kb)
	changeLastKeys(t, admin, data)
	t.within(5*time.Second, "the physical compaction", func() { compactPhysically(t, admin) })
	link.setRate(100 * mb)
	t.await(done)
}
