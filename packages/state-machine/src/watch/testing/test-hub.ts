import { RecordedMetrics } from '../../mvcc/testing/recorded-metrics.ts';
import { createStore } from '../../mvcc/testing/test-store.ts';
import { makeHeaderWriter } from '../response-header.ts';
import { WatchHub } from '../watch-hub.ts';
import type { WatchHubOptions } from '../watch-hub-options.ts';
import type { StreamOptions } from '../watch-stream.ts';
import { Watcher } from '../watcher.ts';
import { type CreateFields, createRequest, TestOutput } from './watch-response.ts';

/** Returns a hub on the real store. */
export function createHub(options: WatchHubOptions = {}) {
  const { deps, ...fixture } = createStore();
  const { clock, store } = fixture;
  const metrics = new RecordedMetrics();
  const writeHeader = makeHeaderWriter(1n, 2n, () => 3);
  const hub = new WatchHub({ history: store, clock, random: deps.random, writeHeader, metrics }, options);
  store.setObserver(hub);
  /** Opens a stream with one watcher, by default of all keys that begin with `k`, and reads its first response. */
  const watch = (fields: CreateFields = {}, streamOptions: StreamOptions = {}) => {
    const output = new TestOutput();
    const stream = hub.openStream(output, streamOptions);
    stream.create(createRequest({ key: 'k', rangeEnd: 'l', ...fields }));
    output.read(1);
    return { output, stream };
  };
  return { ...fixture, hub, metrics, watch };
}

/** Returns a watcher that its stream does not know. */
export function createWatcher(nextRevision: number, { key = 'k', end = '', flags = 0 } = {}): Watcher {
  const options = { flags, fragment: false, progressNotify: false, startRevision: nextRevision, nextRevision };
  return new Watcher(createHub().hub.openStream(new TestOutput()), 0, { key, end }, options);
}
