package main

import (
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	kb = 1000
	mb = 1000 * kb
	// A member of 256 MiB cannot afford to build a response of this size whole.
	longBytesMin = 45 * mb
	batchKeysMax = 125
	writers      = 4
)

// A dataset is a prefix with numbered keys. Each key has a different value, which does not compress.
type dataset struct {
	prefix     string
	count      int
	valueBytes int
	hashes     []uint32
}

func (t *trial) newDataset(prefix string, totalBytes, valueBytes int) *dataset {
	data := &dataset{prefix: t.prefix + prefix, count: totalBytes / valueBytes, valueBytes: valueBytes}
	for index := range data.count {
		data.hashes = append(data.hashes, crc32.ChecksumIEEE(data.value(index)))
	}
	return data
}

func (data *dataset) key(index int) string { return fmt.Sprintf("%s%07d", data.prefix, index) }

func (data *dataset) end() string { return clientv3.GetPrefixRangeEnd(data.prefix) }

func (data *dataset) value(index int) []byte {
	value := make([]byte, data.valueBytes)
	rand.NewChaCha8(sha256.Sum256([]byte(data.key(index)))).Read(value)
	return value
}

// store writes a new dataset.
func (t *trial) store(prefix string, totalBytes, valueBytes int) *dataset {
	client, data := t.connect(), t.newDataset(prefix, totalBytes, valueBytes)
	defer client.Close()
	batchKeys := min(batchKeysMax, mb/valueBytes)
	t.atOnce(writers, func(writer int) {
		for first := writer * batchKeys; first < data.count; first += writers * batchKeys {
			var puts []clientv3.Op
			for index := first; index < min(first+batchKeys, data.count); index++ {
				puts = append(puts, clientv3.OpPut(data.key(index), string(data.value(index))))
			}
			_, err := client.Txn(t.ctx).Then(puts...).Commit()
			t.check("the preparation", err)
		}
	})
	return data
}

// storeLong writes a dataset whose full size exceeds the memory of the member.
func (t *trial) storeLong() *dataset {
	return t.store("long/", size(300*mb, longBytesMin), 50*kb)
}

// verify checks that a response has the whole dataset, in the order of the keys.
func (t *trial) verify(data *dataset, kvs []*mvccpb.KeyValue) {
	t.require(len(kvs) == data.count, "a response has %d of %d keys", len(kvs), data.count)
	for index, kv := range kvs {
		t.verifyKey(data, index, kv)
	}
}

func (t *trial) verifyKey(data *dataset, index int, kv *mvccpb.KeyValue) {
	key := data.key(index)
	t.require(string(kv.GetKey()) == key, "a response has the key %q instead of %q", kv.GetKey(), key)
	t.require(crc32.ChecksumIEEE(kv.Value) == data.hashes[index], "a response has a wrong value for %q", key)
}

// list reads and verifies a dataset with one range.
func (t *trial) list(client *clientv3.Client, data *dataset) {
	response, err := client.Get(t.ctx, data.prefix, clientv3.WithPrefix())
	t.verifyRange(data, response, err)
}

func (t *trial) verifyRange(data *dataset, response *clientv3.GetResponse, err error) {
	t.check("a range", err)
	t.require(response.Count == int64(data.count), "a range counts %d of %d keys", response.Count, data.count)
	t.verify(data, response.Kvs)
}

// get reads and verifies one key of a dataset.
func (t *trial) get(client *clientv3.Client, data *dataset, index int) {
	response, err := client.Get(t.ctx, data.key(index))
	t.check("a get", err)
	t.require(len(response.Kvs) == 1, "the key %q is missing", data.key(index))
	t.verifyKey(data, index, response.Kvs[0])
}
