package main

type testCase struct {
	Name string `json:"name"`
	// The short form has no time for this case, unless the filter names the case.
	IsSlow         bool `json:"isSlow"`
	NeedsAutopilot bool `json:"needsAutopilot"`
	NeedsTLS       bool `json:"needsTls"`
	// The clients hold this much at once. Only a case that could exhaust the machine states the size.
	HeldBytes int `json:"heldBytes"`
	// A small put may wait this long instead of the usual time.
	PutMsMax int `json:"putMsMax,omitempty"`
	run      func(*trial)
}

func cases() []testCase {
	readers, rangeBytes := size(50, 4), size(100*mb, longBytesMin)
	return []testCase{
		{Name: "pages of secrets", run: pagesOfSecrets},
		{Name: "one huge range", run: hugeRange, IsSlow: true},
		{Name: "long ranges at once", run: rangesAtOnce(readers, rangeBytes), HeldBytes: readers * rangeBytes},
		{Name: "short lists at once", run: listsAtOnce},
		{Name: "read-only transaction", run: readOnlyTransaction, IsSlow: true},
		{Name: "writing transaction", run: writingTransaction},
		{Name: "sorted by value", run: sortedByValue, IsSlow: true},
		{Name: "delete with prev_kv", run: deleteWithPrevKV, IsSlow: true},
		{Name: "range stream", run: rangeStream, IsSlow: true},
		{Name: "gzip", run: gzipRange, IsSlow: true},
		{Name: "watch with fragment", run: watchedDelete(1, 24*mb, true)},
		{Name: "watch without fragment", run: watchedDelete(1, size(300*mb, 24*mb), false), IsSlow: true},
		{Name: "several watchers", run: watchedDelete(size(10, 3), size(50*mb, 24*mb), false), IsSlow: true},
		{Name: "JSON range", run: jsonRange},
		{Name: "JSON watch", run: jsonWatch, IsSlow: true},
		{Name: "slow uploads", run: slowUploads(grpcUploader)},
		{Name: "slow JSON uploads", run: slowUploads(jsonUploader), IsSlow: true},
		{Name: "ten slow readers", run: slowReaders(10), IsSlow: true},
		{Name: "thirty slow readers", run: slowReaders(30)},
		{Name: "reader meets compaction", run: readerMeets(compactPhysically, defragment)},
		{Name: "reader meets defragmentation", run: readerMeets(defragment), IsSlow: true},
		{Name: "compaction passes a reader", run: passedReader},
		{Name: "sorts at once", run: sortsAtOnce, IsSlow: true},
		{Name: "long puts at once", run: putsAtOnce},
		{Name: "stopped reader", run: stoppedReader, IsSlow: true},
		{Name: "short-lived keys", run: shortLivedKeys, NeedsAutopilot: true},
		// A put follows all logins in the log.
		{Name: "crowd", run: crowd, NeedsTLS: true, PutMsMax: 2000, IsSlow: true},
		{Name: "calls on one connection", run: manyCalls, IsSlow: true},
		{Name: "watches on one connection", run: manyWatches, IsSlow: true},
		{Name: "puts on one connection", run: manyLargePuts, IsSlow: true},
		{Name: "lock waiters", run: lockWaiters, IsSlow: true},
	}
}
