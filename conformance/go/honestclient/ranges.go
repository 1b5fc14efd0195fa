// In these cases, one fast client gets a long response.

package main

import (
	"bytes"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

// pagesOfSecrets reads like a starting kube-apiserver, in pages of 10,000 keys at one revision.
func pagesOfSecrets(t *trial) {
	client, data := t.connect(), t.store("/registry/secrets/", 49*mb, 4800)
	defer t.keepHistory()()
	t.begin()
	revision := t.put(client, t.prefix+"last", "")
	options := []clientv3.OpOption{clientv3.WithRange(data.end()), clientv3.WithLimit(10_000), clientv3.WithRev(revision)}
	var kvs []*mvccpb.KeyValue
	for hasMore := true; hasMore; {
		page, err := client.Get(t.ctx, data.key(len(kvs)), options...)
		t.check("a page", err)
		kvs, hasMore = append(kvs, page.Kvs...), page.More
	}
	t.verify(data, kvs)
}

func hugeRange(t *trial) {
	data := t.store("huge/", size(1000*mb, longBytesMin), 100*kb)
	t.begin()
	t.list(t.connect(), data)
}

func readOnlyTransaction(t *trial) {
	data := t.storeLong()
	t.begin()
	middle := data.key(data.count / 2)
	response, err := t.connect().Txn(t.ctx).Then(
		clientv3.OpGet(data.prefix, clientv3.WithRange(middle)),
		clientv3.OpGet(middle, clientv3.WithRange(data.end())),
	).Commit()
	t.check("the transaction", err)
	t.verify(data, append(response.Responses[0].GetResponseRange().Kvs, response.Responses[1].GetResponseRange().Kvs...))
}

// writingTransaction has a range that must see the put before it, and must not see the writes after it.
func writingTransaction(t *trial) {
	client, data := t.connect(), t.storeLong()
	t.put(client, data.key(0), "earlier")
	t.begin()
	response, err := client.Txn(t.ctx).Then(
		clientv3.OpPut(data.key(0), string(data.value(0))),
		clientv3.OpGet(data.prefix, clientv3.WithPrefix()),
		clientv3.OpPut(data.key(data.count-1), "later"),
		clientv3.OpDelete(data.key(data.count-2)),
	).Commit()
	t.check("the transaction", err)
	t.verify(data, response.Responses[1].GetResponseRange().Kvs)
}

func sortedByValue(t *trial) {
	data := t.storeLong()
	t.begin()
	order := clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend)
	response, err := t.connect().Get(t.ctx, data.prefix, clientv3.WithPrefix(), order)
	t.check("the range", err)
	byValue := func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Value, b.Value) }
	t.require(slices.IsSortedFunc(response.Kvs, byValue), "the response is not sorted by value")
	slices.SortFunc(response.Kvs, func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
	t.verify(data, response.Kvs)
}

func deleteWithPrevKV(t *trial) {
	data := t.storeLong()
	t.begin()
	response, err := t.connect().Delete(t.ctx, data.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
	t.check("the delete", err)
	t.verify(data, response.PrevKvs)
}

func rangeStream(t *trial) {
	// etcd reads each part of the stream at the revision of the first part.
	defer t.keepHistory()()
	data := t.storeLong()
	t.begin()
	stream, err := t.connect().GetStream(t.ctx, data.prefix, clientv3.WithPrefix())
	t.check("the start of the stream", err)
	response, err := clientv3.GetStreamToGetResponse(stream)
	t.check("the stream", err)
	t.verify(data, response.Kvs)
}

func gzipRange(t *trial) {
	data := t.storeLong()
	client := t.connect(func(config *clientConfig) {
		config.DialOptions = []grpc.DialOption{grpc.WithDefaultCallOptions(grpc.UseCompressor(gzip.Name))}
	})
	t.begin()
	t.list(client, data)
}
