import assert from 'node:assert/strict';
import type { KeyEvent, Watch } from '@quorate/client';
import { burst, type ClientRow, methodsOf } from './client-row.ts';
import { repeat } from './repeat.ts';

/** Returns a row that reads past changes. `read` returns when it has seen `count` events. */
const historyRow = (
  name: string,
  method: string,
  read: (watch: Watch<KeyEvent>, count: number) => Promise<void>,
): ClientRow => ({
  name,
  covers: [`Watch.${method}`],
  size: 500,
  async setUp(client, scene) {
    const fromRevision = (await scene.revision()) + 1;
    await scene.fill(scene.size, { versions: 1 });
    return { run: () => read(client.watch({ prefix: scene.prefix }, { fromRevision }), scene.size) };
  },
});

const nextEvent = async (watch: Watch<KeyEvent>): Promise<void> =>
  assert.ok((await watch[Symbol.asyncIterator]().next()).value);

export const watchRows: readonly ClientRow[] = [
  {
    name: 'new watches, each followed by a put',
    covers: ['KeySpace.watch', 'Watch.close'],
    size: 200,
    setUp: (client, scene) => ({
      run: () =>
        burst(scene.size, async (i) => {
          const watch = client.watch(scene.keyText(i));
          await Promise.all([nextEvent(watch), client.put(scene.keyText(i), scene.valueText())]);
          await watch.close();
        }),
    }),
  },
  {
    name: 'changes of a key with more watches',
    covers: ['Watch.[Symbol.asyncIterator]'],
    size: 200,
    async setUp(client, scene) {
      const watches = await burst(scene.size, async () => client.watch(scene.keyText(0)));
      const change = () => Promise.all([client.put(scene.keyText(0), scene.valueText()), ...watches.map(nextEvent)]);
      return { prepare: change, run: () => repeat(3, change, 1) };
    },
  },
  {
    name: 'progress of more watches',
    covers: ['Watch.requestProgress'],
    size: 200,
    async setUp(client, scene) {
      const watches = await burst(scene.size, async (i) => client.watch(scene.keyText(i), { progress: true }));
      // The put waits for the watches, and the client has read the version of the member by then.
      await client.put('other', '');
      async function confirm(): Promise<void> {
        assert.ok(watches[0]?.requestProgress());
        await Promise.all(watches.map((watch) => watch.batches().next()));
      }
      return { run: () => repeat(3, confirm, 1) };
    },
  },
  historyRow('past changes by the event', '[Symbol.asyncIterator]', async (watch, count) => {
    let seen = 0;
    for await (const _event of watch) if (++seen === count) return;
  }),
  historyRow('past changes by a callback', 'forEach', (watch, count) => {
    let seen = 0;
    return watch.forEach(() => {
      if (++seen === count) void watch.close();
    });
  }),
  historyRow('past changes by the batch', 'batches', async (watch, count) => {
    let seen = 0;
    for await (const { events } of watch.batches()) {
      seen += events.length;
      if (seen === count) return;
    }
  }),
  {
    name: 'load and read a mirror',
    covers: ['KeySpace.mirror', ...methodsOf('Mirror', 'get', 'has', 'range', '[Symbol.iterator]', 'close')],
    size: 500,
    async setUp(client, scene) {
      await scene.fill(scene.size);
      return {
        async run() {
          const mirror = await client.mirror(scene.prefix);
          const keys = Array.from(mirror, ({ key }) => key);
          await burst(scene.size, async (i) => {
            const key = keys[i] ?? '';
            assert.ok(mirror.has(key) && mirror.get(key) === mirror.range({ from: key }).next().value);
          });
          await mirror.close();
        },
      };
    },
  },
  {
    name: 'follow changes in a mirror',
    covers: methodsOf('Mirror', 'subscribe', 'updates'),
    size: 500,
    async setUp(client, scene) {
      const mirror = await client.mirror(scene.prefix);
      return {
        async run() {
          let seen = 0;
          const unsubscribe = mirror.subscribe((changes) => {
            seen += changes.length;
          });
          const revision = await scene.fill(scene.size, { versions: 1 });
          for await (const reached of mirror.updates()) if (reached >= revision) break;
          unsubscribe();
          assert.equal(seen, scene.size);
        },
      };
    },
  },
  {
    name: 'read own writes from a mirror, all at once',
    covers: ['Mirror.waitFor'],
    size: 100,
    async setUp(client, scene) {
      const mirror = await client.mirror(scene.prefix);
      const write = async (i: number) =>
        mirror.waitFor((await client.put(scene.keyText(i), scene.valueText())).revision);
      return { run: () => burst(scene.size, write) };
    },
  },
];
