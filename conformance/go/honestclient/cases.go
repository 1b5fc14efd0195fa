package main

type testCase struct {
	Name string `json:"name"`
	// The short form has no time for this case, unless the filter names the case.
	IsSlow         bool `json:"isSlow"`
	NeedsAutopilot bool `json:"needsAutopilot"`
	NeedsTLS       bool `json:"needsTls"`
	// The case changes the whole server, so it is in no pair.
	NeedsOwnServer bool `json:"needsOwnServer"`
	// The case writes this much in its quick size. The quota of a pair follows from it.
	WrittenBytes int `json:"writtenBytes"`
	// The clients hold this much at once. Only a case that could exhaust the machine states the size.
	HeldBytes int `json:"heldBytes"`
	// A small put may wait this long instead of the usual time.
	PutMsMax int `json:"putMsMax,omitempty"`
	run      func(*trial)
}

func cases() []testCase {
	readers, rangeBytes := size(50, 4), size(100*mb, longBytesMin)
	return []testCase{
		// These values of 49 MB fill the pages of the database badly.
		{Name: "pages of secrets", WrittenBytes: 60 * mb, run: pagesOfSecrets},
		{Name: "one huge range", WrittenBytes: longBytesMin, run: hugeRange, IsSlow: true},
		{Name: "long ranges at once", WrittenBytes: longBytesMin, run: rangesAtOnce(readers, rangeBytes), HeldBytes: readers * rangeBytes},
		{Name: "short lists at once", WrittenBytes: mb, run: listsAtOnce},
		{Name: "read-only transaction", WrittenBytes: longBytesMin, run: readOnlyTransaction, IsSlow: true},
		{Name: "writing transaction", WrittenBytes: longBytesMin, run: writingTransaction},
		{Name: "sorted by value", WrittenBytes: longBytesMin, run: sortedByValue, IsSlow: true},
		{Name: "delete with prev_kv", WrittenBytes: longBytesMin, run: deleteWithPrevKV, IsSlow: true},
		{Name: "range stream", WrittenBytes: longBytesMin, run: rangeStream, IsSlow: true},
		{Name: "gzip", WrittenBytes: longBytesMin, run: gzipRange, IsSlow: true},
		{Name: "watch with fragment", WrittenBytes: 24 * mb, run: watchedDelete(1, 24*mb, true)},
		{Name: "watch without fragment", WrittenBytes: 24 * mb, run: watchedDelete(1, size(300*mb, 24*mb), false), IsSlow: true},
		{Name: "several watchers", WrittenBytes: 24 * mb, run: watchedDelete(size(10, 3), size(50*mb, 24*mb), false), IsSlow: true},
		{Name: "JSON range", WrittenBytes: 16 * mb, run: jsonRange},
		{Name: "JSON watch", WrittenBytes: 24 * mb, run: jsonWatch, IsSlow: true},
		{Name: "slow uploads", WrittenBytes: 70 * mb, run: slowUploads(grpcUploader)},
		{Name: "slow JSON uploads", WrittenBytes: 70 * mb, run: slowUploads(jsonUploader), IsSlow: true},
		{Name: "ten slow readers", WrittenBytes: 9 * mb, run: slowReaders(10), IsSlow: true},
		{Name: "thirty slow readers", WrittenBytes: 9 * mb, run: slowReaders(30)},
		{Name: "reader meets compaction", WrittenBytes: longBytesMin, run: readerMeets(compactPhysically, defragment)},
		{Name: "reader meets defragmentation", WrittenBytes: longBytesMin, run: readerMeets(defragment), IsSlow: true},
		{Name: "compaction passes a reader", WrittenBytes: 8 * mb, run: passedReader},
		{Name: "sorts at once", WrittenBytes: mb, run: sortsAtOnce, IsSlow: true},
		{Name: "long puts at once", WrittenBytes: 60 * mb, run: putsAtOnce},
		{Name: "stopped reader", WrittenBytes: longBytesMin, run: stoppedReader, IsSlow: true},
		{Name: "short-lived keys", WrittenBytes: 230 * mb, run: shortLivedKeys, NeedsAutopilot: true},
		// A put follows all logins in the log.
		{Name: "crowd", run: crowd, NeedsTLS: true, NeedsOwnServer: true, PutMsMax: 2000, IsSlow: true},
		{Name: "calls on one connection", WrittenBytes: mb, run: manyCalls, IsSlow: true},
		{Name: "watches on one connection", run: manyWatches, IsSlow: true},
		{Name: "puts on one connection", WrittenBytes: 50 * mb, run: manyLargePuts, IsSlow: true},
		{Name: "lock waiters", run: lockWaiters, IsSlow: true},
	}
}
