package main

import (
	"context"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A watch follows all keys on a stream of its own that requires a leader, as a cache of kube-apiserver does.
type watch struct {
	name    string
	client  *clientv3.Client
	record  *record
	next    atomic.Int64
	reopens chan struct{}
}

func startWatch(name string, client *clientv3.Client, record *record) *watch {
	w := &watch{name: name, client: client, record: record, reopens: make(chan struct{})}
	w.next.Store(2)
	go func() {
		for {
			w.follow()
		}
	}()
	return w
}

// reopen replaces the stream, without counting an ended watch.
func (w *watch) reopen() {
	select {
	case w.reopens <- struct{}{}:
	case <-time.After(callTimeout):
	}
}

func (w *watch) follow() {
	watcher := clientv3.NewWatcher(w.client)
	defer watcher.Close()
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(w.next.Load()), clientv3.WithCreatedNotify()}
	responses := watcher.Watch(clientv3.WithRequireLeader(context.Background()), "", options...)
	for isCreated := false; ; {
		select {
		case <-w.reopens:
			return
		case response, isOpen := <-responses:
			if !isOpen || response.Err() != nil {
				if isCreated {
					w.record.countEndedWatch(w.name, response.Err())
				}
				time.Sleep(retryPause)
				return
			}
			isCreated = isCreated || response.Created
			w.next.Store(w.record.observe(w.name, w.next.Load(), response.Events))
		}
	}
}
