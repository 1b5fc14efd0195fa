package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"math/rand"
	"slices"
	"sync"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var ctx = context.Background()

type object struct {
	// Only one writer changes an object at a time, so a conflict is an error of the server.
	sync.Mutex
	revision int64
}

// A resource has the objects below one prefix.
type resource struct {
	prefix  string
	value   []byte
	text    string
	objects []object
	writes  atomic.Int64
}

func newResource(name string, count, size int) *resource {
	value := make([]byte, size)
	rand.New(rand.NewSource(1)).Read(value)
	return &resource{prefix: "/registry/" + name + "/", value: value, text: string(value), objects: make([]object, count)}
}

func (r *resource) key(index int) string {
	return fmt.Sprintf("%snamespace-%03d/object-%09d", r.prefix, index%200, index)
}

// fill stores the objects in random order, as they lie in a database of some age. It returns the last revision.
func (r *resource) fill(client *clientv3.Client) (revision int64) {
	for indexes := range slices.Chunk(rand.Perm(len(r.objects)), min(100, 1+400_000/len(r.value))) {
		var puts []clientv3.Op
		for _, index := range indexes {
			puts = append(puts, clientv3.OpPut(r.key(index), r.text))
		}
		revision = must(client.Txn(ctx).Then(puts...).Commit()).Header.Revision
		for _, index := range indexes {
			r.objects[index].revision = revision
		}
	}
	return revision
}

// write puts an object that has this mod revision, and returns the new one.
func (r *resource) write(client *clientv3.Client, index int, revision int64, options ...clientv3.OpOption) int64 {
	key := r.key(index)
	response, isRepeated, err := attempt(func(ctx context.Context) (*clientv3.TxnResponse, error) {
		txn := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision))
		return txn.Then(clientv3.OpPut(key, r.text, options...)).Else(clientv3.OpGet(key)).Commit()
	})
	if err != nil && *listers > 0 {
		countFailure(err)
		failedWrites.Add(1)
		return revision
	}
	r.writes.Add(1)
	if must(response, err).Succeeded {
		return response.Header.Revision
	}
	// A write that has failed may have been applied.
	stored := response.Responses[0].GetResponseRange().Kvs
	if !isRepeated && failedWrites.Load() == 0 || len(stored) == 0 || stored[0].ModRevision < revision {
		log.Fatalf("%s does not have the revision %d", key, revision)
	}
	return stored[0].ModRevision
}

func (r *resource) update(client *clientv3.Client) {
	index := rand.Intn(len(r.objects))
	object := &r.objects[index]
	object.Lock()
	defer object.Unlock()
	object.revision = r.write(client, index, object.revision)
}

// list reads all objects in pages at one revision.
func (r *resource) list(ctx context.Context, client *clientv3.Client) error {
	end := clientv3.WithRange(clientv3.GetPrefixRangeEnd(r.prefix))
	count := 0
	for key, revision, more := r.prefix, int64(0), true; more; {
		page, err := client.Get(ctx, key, end, clientv3.WithLimit(*pageSize), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		for _, kv := range page.Kvs {
			if bytes.Equal(kv.Value, r.value) && string(kv.Key) >= key {
				count++
			}
			key = string(kv.Key) + "\x00"
		}
		more = page.More
	}
	if count != len(r.objects) {
		log.Fatalf("the list has %d right objects of %d", count, len(r.objects))
	}
	return nil
}

// A watcher counts the events of a resource.
type watcher struct {
	resource *resource
	events   atomic.Int64
	revision atomic.Int64
}

func (w *watcher) run(responses clientv3.WatchChan) {
	r := w.resource
	for response := range responses {
		must(0, response.Err())
		for _, event := range response.Events {
			// Only the objects that have a lease are deleted.
			if event.Type == clientv3.EventTypeDelete && len(r.objects) == 0 {
				continue
			}
			kv, previous := event.Kv, event.PrevKv
			follows := kv.Version == 1 || previous != nil && previous.Version == kv.Version-1 &&
				bytes.Equal(previous.Key, kv.Key) && bytes.Equal(previous.Value, r.value)
			if !follows || !bytes.Equal(kv.Value, r.value) || w.revision.Swap(kv.ModRevision) >= kv.ModRevision {
				log.Fatalf("the event of %s at revision %d is wrong", kv.Key, kv.ModRevision)
			}
			w.events.Add(1)
		}
	}
	log.Fatal("a watch has ended")
}
