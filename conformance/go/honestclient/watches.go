package main

import (
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// watchedDelete deletes a dataset in one revision, which clients watch with prev_kv. A further watch then reads that
// revision from the history. All watches must continue after the revision.
func watchedDelete(watchers, totalBytes int, hasFragments bool) func(*trial) {
	return func(t *trial) {
		defer t.keepHistory()()
		writer, data := t.connect(), t.store("watched/", totalBytes, 50*kb)
		options := []clientv3.OpOption{clientv3.WithPrevKV()}
		if hasFragments {
			options = append(options, clientv3.WithFragment())
		}
		var watches []clientv3.WatchChan
		for _, client := range t.connectMany(watchers) {
			watches = append(watches, t.watch(client, data.prefix, options...))
		}
		t.begin()
		revision := t.deletePrefix(writer, data.prefix, data.count)
		receive := func(index int) {
			var previous []*mvccpb.KeyValue
			for _, event := range t.nextEvents(watches[index]) {
				t.require(event.Type == mvccpb.DELETE && event.Kv.ModRevision == revision, "an event is not from the delete")
				previous = append(previous, event.PrevKv)
			}
			t.verify(data, previous)
		}
		t.atOnce(watchers, receive)
		watches = append(watches, t.watch(writer, data.prefix, append(options, clientv3.WithRev(revision))...))
		receive(watchers)
		t.requireEvent(watches, t.put(writer, data.key(0), "again"))
	}
}
