package main

import (
	"context"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	allKeys   = ""
	unusedKey = "unused"
)

// A watch follows a prefix on a stream of its own that requires a leader, as a cache of kube-apiserver does.
type watch struct {
	name      string
	prefix    string
	client    *clientv3.Client
	record    *record
	next      atomic.Int64
	isCreated atomic.Bool
	reopens   chan struct{}
}

func startWatch(name, prefix string, client *clientv3.Client, record *record) *watch {
	w := &watch{name: name, prefix: prefix, client: client, record: record, reopens: make(chan struct{})}
	w.next.Store(2)
	go func() {
		for {
			w.follow()
		}
	}()
	return w
}

func (w *watch) hasReached(revision int64) bool {
	return w.isCreated.Load() && (w.prefix == unusedKey || w.next.Load() > revision)
}

// reopen replaces the stream, without counting an ended watch.
func (w *watch) reopen() {
	w.isCreated.Store(false)
	select {
	case w.reopens <- struct{}{}:
	case <-time.After(callTimeout):
	}
}

func (w *watch) follow() {
	watcher := clientv3.NewWatcher(w.client)
	defer watcher.Close()
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithCreatedNotify()}
	if w.prefix == allKeys {
		options = append(options, clientv3.WithRev(w.next.Load()))
	}
	responses := watcher.Watch(clientv3.WithRequireLeader(context.Background()), w.prefix, options...)
	for {
		select {
		case <-w.reopens:
			w.isCreated.Store(false)
			return
		case response, isOpen := <-responses:
			if !isOpen || response.Err() != nil {
				if w.isCreated.Swap(false) {
					w.record.countEndedWatch(w.name, response.Err())
				}
				time.Sleep(retryPause)
				return
			}
			w.isCreated.Store(true)
			w.next.Store(w.record.observe(w.name, w.next.Load(), response.Events))
		}
	}
}
