package main

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writePrefix = "write/"
	lockPrefix  = "lock"
	holderKey   = "holder"
	// Each client writes once in an interval, so a longer pause than this is the cluster's.
	pauseMin    = callInterval + 100*time.Millisecond
	problemsMax = 10
)

type tally struct {
	Calls               int     `json:"calls"`
	FailedCalls         int     `json:"failedCalls"`
	FailedWaits         int     `json:"failedWaits"`
	EndedWatches        int     `json:"endedWatches"`
	LostLeases          int     `json:"lostLeases"`
	SecondsWithoutWrite float64 `json:"secondsWithoutWrite"`
	SecondsInCalls      float64 `json:"secondsInCalls"`
	// Causes counts the failures by client and error.
	Causes map[string]int `json:"causes"`
	// Problems are writes that are lost or doubled, stale reads, wrong events and second holders of the lock.
	Problems []string `json:"problems"`
}

type write struct {
	key      string
	revision int64
}

// A record has what all clients have seen, and finds the contradictions in it.
type record struct {
	mutex       sync.Mutex
	tally       tally
	keys        int
	newestWrite write
	writtenAt   time.Time
	unverified  []write
	// history describes the events of each revision, as the first watch has received them.
	history map[int64]string
	// lockKeys has the create revision of each key that holds the lock or waits for it.
	lockKeys map[string]int64
}

func newRecord() *record {
	r := &record{newestWrite: write{key: writePrefix}, history: map[int64]string{}, lockKeys: map[string]int64{}}
	r.takeTally()
	return r
}

func (r *record) lock() (unlock func()) {
	r.mutex.Lock()
	return r.mutex.Unlock
}

func (r *record) takeTally() tally {
	defer r.lock()()
	taken := r.tally
	r.tally = tally{Causes: map[string]int{}, Problems: []string{}}
	return taken
}

func (r *record) addProblem(format string, values ...any) {
	defer r.lock()()
	r.addProblemLocked(format, values...)
}

func (r *record) addProblemLocked(format string, values ...any) {
	if len(r.tally.Problems) < problemsMax {
		r.tally.Problems = append(r.tally.Problems, fmt.Sprintf(format, values...))
	}
}

func (r *record) countCall(client, kind string, took time.Duration, err error) {
	defer r.lock()()
	r.tally.Calls++
	r.tally.SecondsInCalls += took.Seconds()
	if err != nil {
		r.tally.FailedCalls++
		reason, _, _ := strings.Cut(err.Error(), "\n")
		r.tally.Causes[fmt.Sprintf("%s: %s: %s", client, kind, reason)]++
	}
}

func (r *record) countWait(client, kind string, err error) {
	defer r.lock()()
	r.tally.Calls++
	if err != nil {
		r.tally.FailedWaits++
		r.tally.Causes[fmt.Sprintf("%s: %s: %v", client, kind, err)]++
	}
}

func (r *record) countEndedWatch(client string, reason error) {
	defer r.lock()()
	r.tally.EndedWatches++
	r.tally.Causes[fmt.Sprintf("%s: ended watch: %v", client, reason)]++
}

func (r *record) countLostLease(client string) {
	defer r.lock()()
	r.tally.LostLeases++
	r.tally.Causes[client+": lost lease"]++
}

func (r *record) nextKey() string {
	defer r.lock()()
	r.keys++
	return fmt.Sprintf("%s%09d", writePrefix, r.keys)
}

func (r *record) newest() write {
	defer r.lock()()
	return r.newestWrite
}

// acknowledge records a write that was sent after the response to the write `before`.
func (r *record) acknowledge(done, before write) {
	defer r.lock()()
	if done.revision <= before.revision {
		r.addProblemLocked("%s has got revision %d after %s had revision %d", done.key, done.revision, before.key, before.revision)
	}
	if done.revision > r.newestWrite.revision {
		r.newestWrite = done
	}
	r.unverified = append(r.unverified, done)
	if pause := time.Since(r.writtenAt); pause > pauseMin && !r.writtenAt.IsZero() {
		r.tally.SecondsWithoutWrite += pause.Seconds()
	}
	r.writtenAt = time.Now()
}

// observe checks the events of a watch that expects the revision `next`. It returns the revision after the events.
func (r *record) observe(client string, next int64, events []*clientv3.Event) int64 {
	defer r.lock()()
	for len(events) > 0 {
		revision, count := events[0].Kv.ModRevision, 0
		var text strings.Builder
		for ; count < len(events) && events[count].Kv.ModRevision == revision; count++ {
			fmt.Fprintf(&text, "%s %s=%s;", events[count].Type, events[count].Kv.Key, events[count].Kv.Value)
		}
		if revision != next {
			r.addProblemLocked("the watch of the %s gets revision %d instead of %d", client, revision, next)
		}
		if first, isKnown := r.history[revision]; !isKnown {
			r.history[revision] = text.String()
			r.replay(events[:count])
		} else if first != text.String() {
			r.addProblemLocked("revision %d is %q for the %s, but %q for another", revision, text.String(), client, first)
		}
		next, events = revision+1, events[count:]
	}
	return next
}

func (r *record) replay(events []*clientv3.Event) {
	for _, event := range events {
		kv, key := event.Kv, string(event.Kv.Key)
		switch {
		case event.Type == clientv3.EventTypeDelete:
			delete(r.lockKeys, key)
		case strings.HasPrefix(key, lockPrefix):
			r.lockKeys[key] = kv.CreateRevision
		case key == holderKey:
			for other, created := range r.lockKeys {
				if path.Dir(other) == path.Dir(string(kv.Value)) && created < r.lockKeys[string(kv.Value)] {
					r.addProblemLocked("second holder: %s holds the lock at revision %d beside %s", kv.Value, kv.ModRevision, other)
				}
			}
		case kv.Version > 1:
			r.addProblemLocked("doubled write: %s is applied at revision %d and again at %d", key, kv.CreateRevision, kv.ModRevision)
		}
	}
}

// verifyWrites reads the keys of the writes that were acknowledged since the previous call.
func (r *record) verifyWrites(ctx context.Context, client *clientv3.Client) {
	unlock := r.lock()
	writes := r.unverified
	r.unverified = nil
	unlock()
	first := clientv3.GetPrefixRangeEnd(writePrefix)
	for _, write := range writes {
		first = min(first, write.key)
	}
	response, err := client.Get(ctx, first, clientv3.WithRange(clientv3.GetPrefixRangeEnd(writePrefix)))
	if err != nil {
		r.addProblem("the writes cannot be read: %v", err)
		return
	}
	created := map[string]int64{}
	for _, kv := range response.Kvs {
		created[string(kv.Key)] = kv.CreateRevision
	}
	for _, write := range writes {
		if created[write.key] != write.revision {
			r.addProblem("%s was acknowledged at revision %d, but has the create revision %d (0: lost)", write.key, write.revision, created[write.key])
		}
	}
}
