// In these cases, many fast clients call at the same time.

package main

import (
	"math"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
)

// A lockingCodec takes a lock before it decodes a response. The caller releases the lock.
type lockingCodec struct {
	encoding.CodecV2
	lock *sync.Mutex
}

func (codec lockingCodec) Unmarshal(data mem.BufferSlice, message any) error {
	codec.lock.Lock()
	return codec.CodecV2.Unmarshal(data, message)
}

// rangesAtOnce receives all responses at once. It decodes one response at a time, because decoding triples the memory.
func rangesAtOnce(readers, rangeBytes int) func(*trial) {
	return func(t *trial) {
		clients, data := t.connectMany(readers), t.store("long/", rangeBytes, 50*kb)
		codec := lockingCodec{encoding.GetCodecV2("proto"), new(sync.Mutex)}
		request := &pb.RangeRequest{Key: []byte(data.prefix), RangeEnd: []byte(data.end())}
		t.begin()
		t.atOnce(readers, func(index int) {
			kv := pb.NewKVClient(clients[index].ActiveConnection())
			response, err := kv.Range(t.ctx, request, grpc.ForceCodecV2(codec), grpc.MaxCallRecvMsgSize(math.MaxInt32))
			t.check("a range", err)
			defer codec.lock.Unlock()
			t.verify(data, response.Kvs)
		})
	}
}

func listsAtOnce(t *trial) {
	clients, data := t.connectMany(500), t.store("list/", 500*kb, size(kb, 10*kb))
	t.begin()
	t.within(10*time.Second, "the lists", func() {
		t.atOnce(len(clients), func(index int) { t.list(clients[index], data) })
	})
}

// crowd lets clients connect with TLS, log in as the same user, list and watch, as they do after a restart.
func crowd(t *trial) {
	data := t.store("list/", size(100*kb, 10*kb), kb)
	enableAuthentication(t, "reader", data)
	root := t.connect(asUser("root"))
	watches := make([]clientv3.WatchChan, size(1500, 1200))
	t.begin()
	t.atOnce(len(watches), func(index int) {
		client := t.connect(withTLS, asUser("reader"))
		t.list(client, data)
		watches[index] = t.watch(client, data.prefix)
	})
	t.requireEvent(watches, t.put(root, data.key(0), "changed"))
}

func enableAuthentication(t *trial, reader string, data *dataset) {
	client := t.connect()
	defer client.Close()
	check := func(_ any, err error) { t.check("the preparation of the users", err) }
	for _, name := range []string{"root", reader} {
		check(client.UserAdd(t.ctx, name, password))
		check(client.RoleAdd(t.ctx, name))
		check(client.UserGrantRole(t.ctx, name, name))
	}
	check(client.RoleGrantPermission(t.ctx, reader, data.prefix, data.end(), clientv3.PermissionType(clientv3.PermRead)))
	check(client.AuthEnable(t.ctx))
}

func sortsAtOnce(t *trial) {
	clients, data := t.connectMany(400), t.store("list/", 600*kb, 3*kb)
	byValue := clientv3.WithSort(clientv3.SortByValue, clientv3.SortDescend)
	t.begin()
	t.atOnce(len(clients), func(index int) {
		response, err := clients[index].Get(t.ctx, data.prefix, clientv3.WithPrefix(), byValue, clientv3.WithLimit(5))
		t.check("a sorted range", err)
		t.require(len(response.Kvs) == 5, "a sorted range has %d of 5 keys", len(response.Kvs))
	})
}

// putsAtOnce sends more bytes than the member can hold, while a fast client watches them.
func putsAtOnce(t *trial) {
	clients, value := t.connectMany(size(500, 120)), string(make([]byte, 500*kb))
	watch := t.watch(t.connect(), t.prefix+"burst", clientv3.WithPrevKV())
	t.begin()
	watched := start(func() {
		for events := 0; events < len(clients); {
			events += len(t.nextEvents(watch))
		}
	})
	t.atOnce(len(clients), func(index int) { t.put(clients[index], t.prefix+"burst", value) })
	t.await(watched)
}
