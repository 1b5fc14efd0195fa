package main

import (
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func put(key, value string, created, modified int64) []*clientv3.Event {
	kv := &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), CreateRevision: created, ModRevision: modified, Version: 1}
	if modified > created {
		kv.Version = 2
	}
	return []*clientv3.Event{{Kv: kv}}
}

func TestRecordFindsEachContradiction(t *testing.T) {
	cases := map[string]func(*record){
		"":                   func(r *record) { r.observe("a", 4, put(holderKey, "lock/a", 4, 4)) },
		"second holder":      func(r *record) { r.observe("a", 4, put(holderKey, "lock/b", 4, 4)) },
		"doubled write":      func(r *record) { r.observe("a", 4, put("write/1", "a", 1, 4)) },
		"5 instead of 4":     func(r *record) { r.observe("a", 4, put("write/1", "a", 5, 5)) },
		"for another":        func(r *record) { r.observe("b", 3, put("write/1", "a", 3, 3)) },
		"has got revision 3": func(r *record) { r.acknowledge(write{"write/2", 3}, write{"write/1", 3}) },
	}
	for expected, act := range cases {
		r := newRecord()
		r.observe("a", 2, append(put("lock/a", "", 2, 2), put("lock/b", "", 3, 3)...))
		act(r)
		found := strings.Join(r.takeTally().Problems, "\n")
		if !strings.Contains(found, expected) || (found == "") != (expected == "") {
			t.Errorf("expected %q, found %q", expected, found)
		}
	}
}
