import assert from 'node:assert/strict';
import { sleep, waitUntil } from '@quorate/harness';
import type { ApiList, HttpsClient } from './https-client.ts';

const configMaps = '/api/v1/namespaces/default/configmaps';

/** Creates ConfigMaps without a break, and follows them with one watch that is never opened again. */
export async function startWorkload(api: HttpsClient) {
  const watch = await api.watch(configMaps, await api.call<ApiList>(configMaps));
  /** The revision of each object whose creation has succeeded. */
  const acknowledged = new Map<string, string>();
  let [failures, longestPauseMs, isStopped] = [0, 0, false];
  const creating = (async () => {
    for (let i = 0, lastMs = performance.now(); !isStopped; i++, await sleep(100)) {
      const object = { metadata: { name: `object-${i}` }, data: { text: 'x'.repeat(1000) } };
      const created = await api.call(configMaps, object).catch(() => void failures++);
      if (created === undefined) continue;
      acknowledged.set(created.metadata.name, created.metadata.resourceVersion);
      longestPauseMs = Math.max(longestPauseMs, performance.now() - lastMs);
      lastMs = performance.now();
    }
  })();

  /** Returns the acknowledged objects that do not have their revision in the map. */
  const missingIn = (revisions: Map<string, string>) =>
    [...acknowledged].filter(([name, revision]) => revisions.get(name) !== revision);

  function isAllWatched(): boolean {
    let revision = 0;
    for (const { type, object } of watch.events) {
      if (type !== 'ADDED' || !(Number(object.metadata.resourceVersion) > revision))
        assert.fail(`after revision ${revision} the watch has reported ${type} ${JSON.stringify(object)}`);
      revision = Number(object.metadata.resourceVersion);
    }
    assert.ok(!watch.hasEnded, 'the watch has ended');
    const watched = new Map(watch.events.map(({ object: { metadata } }) => [metadata.name, metadata.resourceVersion]));
    return missingIn(watched).length === 0;
  }

  /** Waits until more objects are created, and the watch has reported all objects. */
  async function whenProgressed(count = 10): Promise<void> {
    const wanted = acknowledged.size + count;
    await waitUntil('new objects', 60_000, () => acknowledged.size >= wanted, 100);
    await waitUntil('the watch to report all objects', 60_000, isAllWatched, 30);
  }

  /** Returns a summary. */
  async function stop(): Promise<string> {
    isStopped = true;
    await creating.then(() => whenProgressed(0));
    const pause = `the longest pause took ${(longestPauseMs / 1000).toFixed(1)} s`;
    return `One watch reported all ${acknowledged.size} objects in order; ${failures} creations failed, and ${pause}.`;
  }

  return { missingIn, whenProgressed, stop };
}
