package main

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A dataset is a prefix with numbered keys.
type dataset struct {
	prefix            string
	count, valueBytes int
}

func longChecks() []check {
	return []check{
		{"list of 40 KB", dataset{"list/", 40, 1000}.list},
		{"list of 3 MB", dataset{"long-list/", 100, 30_000}.list},
		{"events of 100 KB", dataset{"event/", 2, 100_000}.liveWatch},
		{"events of 1 MB", dataset{"long-event/", 2, 1_000_000}.liveWatch},
		{"resumed watch", dataset{"resumed/", 100, 2000}.resumedWatch},
	}
}

func (data dataset) key(index int) string { return fmt.Sprintf("%s%03d", data.prefix, index) }

// value repeats the key with its offset, so that a misplaced part changes the value.
func (data dataset) value(index int) string {
	var value strings.Builder
	for value.Len() < data.valueBytes {
		fmt.Fprintf(&value, "%s@%d ", data.key(index), value.Len())
	}
	return value.String()[:data.valueBytes]
}

// store returns the revision of the first put.
func (data dataset) store(ctx context.Context, client *clientv3.Client) (first int64, err error) {
	for index := range data.count {
		put, err := client.Put(ctx, data.key(index), data.value(index))
		if err != nil {
			return 0, err
		}
		if index == 0 {
			first = put.Header.Revision
		}
	}
	return first, nil
}

func (data dataset) verify(kvs []*mvccpb.KeyValue) error {
	for index, kv := range kvs {
		if string(kv.Key) != data.key(index) || string(kv.Value) != data.value(index) {
			return fmt.Errorf("the key or the value of %s is wrong", data.key(index))
		}
	}
	return same("keys", len(kvs), data.count)
}

func (data dataset) receive(watch clientv3.WatchChan) error {
	var kvs []*mvccpb.KeyValue
	for len(kvs) < data.count {
		response, open := <-watch
		if !open || response.Err() != nil {
			return fmt.Errorf("the watch ended after %d events: %v", len(kvs), response.Err())
		}
		for _, event := range response.Events {
			kvs = append(kvs, event.Kv)
		}
	}
	return data.verify(kvs)
}

func (data dataset) list(ctx context.Context, client *clientv3.Client) error {
	if _, err := data.store(ctx, client); err != nil {
		return err
	}
	got, err := client.Get(ctx, data.prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	return data.verify(got.Kvs)
}

func (data dataset) liveWatch(ctx context.Context, client *clientv3.Client) error {
	// The call returns when the server has created the watch.
	watch := client.Watch(ctx, data.prefix, clientv3.WithPrefix())
	if _, err := data.store(ctx, client); err != nil {
		return err
	}
	return data.receive(watch)
}

func (data dataset) resumedWatch(ctx context.Context, client *clientv3.Client) error {
	first, err := data.store(ctx, client)
	if err != nil {
		return err
	}
	return data.receive(client.Watch(ctx, data.prefix, clientv3.WithPrefix(), clientv3.WithRev(first)))
}
