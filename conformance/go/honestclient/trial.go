package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// repeatInterval is the pause between two calls of a client that measures its waits.
const repeatInterval = 20 * time.Millisecond

type result struct {
	ElapsedMs    int64 `json:"elapsedMs"`
	LongestPutMs int64 `json:"longestPutMs"`
	// Only a pair has the next two figures: the largest database, and the repeated ranges of slow readers.
	DatabaseBytes int64    `json:"databaseBytes"`
	Repeats       int      `json:"repeats"`
	Problems      []string `json:"problems,omitempty"`
}

// A trial is one run of a case. Its first failure cancels all calls.
type trial struct {
	ctx        context.Context
	cancel     context.CancelCauseFunc
	began      time.Time
	stopNearby func() result
	result     result
	// Only a part of a pair has these fields. All its keys start with the prefix.
	pair   *pair
	prefix string
}

func runTrial(run func(*trial)) result {
	t := &trial{}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	timeout := size(10*time.Minute, 2*time.Minute) * time.Duration(timeFactor())
	time.AfterFunc(timeout, func() { t.cancel(fmt.Errorf("the case took more than %v", timeout)) })
	<-start(func() { run(t) })
	if err := context.Cause(t.ctx); err != nil {
		t.result.Problems = []string{err.Error()}
	}
	if t.stopNearby != nil {
		t.result.ElapsedMs = cmp.Or(t.result.ElapsedMs, time.Since(t.began).Milliseconds())
		nearby := t.stopNearby()
		t.result.LongestPutMs = nearby.LongestPutMs
		for _, problem := range nearby.Problems {
			t.result.Problems = append(t.result.Problems, "the nearby session: "+problem)
		}
	}
	return t.result
}

// begin ends the preparation of a case. It starts the nearby session and the clock, or waits until the pair does so.
func (t *trial) begin() {
	if t.pair != nil {
		t.pair.prepared.Done()
		t.await(t.pair.begun)
		return
	}
	t.stopNearby = startNearby(t)
	t.began = time.Now()
}

// require fails the trial and ends the calling goroutine, unless the condition holds.
func (t *trial) require(condition bool, format string, args ...any) {
	if !condition {
		t.cancel(fmt.Errorf(format, args...))
		runtime.Goexit()
	}
}

func (t *trial) check(what string, err error) {
	t.require(err == nil, "%s failed: %w", what, err)
}

// start runs work in a goroutine. The channel closes when the goroutine ends.
func start(work func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	return done
}

// await waits until the channel closes. It ends the calling goroutine if the trial has failed.
func (t *trial) await(done <-chan struct{}) {
	select {
	case <-done:
	case <-t.ctx.Done():
	}
	t.check("a wait", t.ctx.Err())
}

// atOnce runs count goroutines, and waits for them.
func (t *trial) atOnce(count int, work func(index int)) {
	var group sync.WaitGroup
	for index := range count {
		group.Go(func() { work(index) })
	}
	t.await(start(group.Wait))
}

// within fails the trial as soon as work has taken longer than the limit.
func (t *trial) within(limit time.Duration, what string, work func()) {
	limit *= time.Duration(timeFactor())
	timer := time.AfterFunc(limit, func() { t.cancel(fmt.Errorf("%s took more than %v", what, limit)) })
	defer timer.Stop()
	work()
}

// repeatUntil calls work at least once, and then until the channel closes.
func repeatUntil(done <-chan struct{}, work func()) {
	for {
		work()
		select {
		case <-done:
			return
		case <-time.After(repeatInterval):
		}
	}
}
