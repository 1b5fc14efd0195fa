// In these cases, slow clients must not delay the long messages of a fast client.

package main

import (
	"net/http"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// fastCallLimit is less than the time that one slow client needs.
func fastCallLimit() time.Duration { return size(3*time.Second, 1500*time.Millisecond) }

func grpcUploader(t *trial, link *slowLink, key string, value []byte) {
	t.put(t.connect(over(link)), key, string(value))
}

// slowUploads lets forty clients upload 1 MB each, while a fast client puts 200 KB and renews its lease.
func slowUploads(upload func(t *trial, link *slowLink, key string, value []byte)) func(*trial) {
	return func(t *trial) {
		fast, data := t.connect(), t.newDataset("uploads/", 40*mb, mb)
		session, state := t.newSession(fast), strings.Repeat("s", 200*kb)
		fastJSON := &http.Transport{}
		t.begin()
		uploads := start(func() {
			t.atOnce(data.count, func(index int) {
				upload(t, newSlowLink(size(200*kb, 500*kb)), data.key(index), data.value(index))
			})
		})
		repeatUntil(uploads, func() {
			t.within(fastCallLimit(), "a put of 200 KB and a renewal of a fast client", func() {
				t.put(fast, t.prefix+"state", state, clientv3.WithLease(session.Lease()))
				t.requireAlive(session)
			})
			t.within(fastCallLimit(), "a JSON put of 200 KB of a fast client", func() {
				t.putJSON(fastJSON, t.prefix+"state", []byte(state))
			})
		})
		for index := range data.count {
			t.get(fast, data, index)
		}
	}
}

// slowReaders lets clients read 8 MB each, while a fast client lists 500 KB.
func slowReaders(readers int) func(*trial) {
	return func(t *trial) {
		fast, long, short := t.connect(), t.store("long/", 8*mb, 4*kb), t.store("short/", 500*kb, kb)
		t.begin()
		ranges := start(func() {
			t.atOnce(readers, func(int) { t.listSlowly(newSlowLink(size(500*kb, 3*mb)), long) })
		})
		repeatUntil(ranges, func() {
			t.within(fastCallLimit(), "a list of 500 KB of a fast client", func() { t.list(fast, short) })
		})
	}
}
