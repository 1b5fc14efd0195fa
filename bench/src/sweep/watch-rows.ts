import { etcdserverpb, type Init, prefixRangeEnd, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { repeat, times } from './repeat.ts';
import { watchCreation } from './requests.ts';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { Responses, Wire } from './wire.ts';

type Creation = Init<etcdserverpb.WatchCreateRequest>;
type Stream = Responses<etcdserverpb.WatchResponse>;

const { Watch } = services.Watch.methods;
const { DeleteRange, Put } = services.KV.methods;
const { WatchCancelRequest, WatchProgressRequest } = etcdserverpb;
const covers = [Watch.path];
/** A stream of the JSON gateway has only one request. */
const sharedStream = { covers, interfaces: ['grpc', 'proxy'] } as const;
const shortValues = { valueCommonBytes: 1, valueOwnBytes: 20 };

const eventsOf = ({ events }: etcdserverpb.WatchResponse): number => events.length;
const prefixOf = (key: Uint8Array): Creation => ({ key, rangeEnd: prefixRangeEnd(key) });
const put = (scene: Scene, key: Uint8Array) => scene.direct.call(Put, { key, value: scene.value() });
const deleteAll = (scene: Scene) => scene.direct.call(DeleteRange, scene.range);

/** Opens a stream, reads until the weights of its responses reach `total`, and closes it. */
async function read(
  wire: Wire,
  requests: readonly Init<etcdserverpb.WatchRequest>[],
  total: number,
  weigh?: (response: etcdserverpb.WatchResponse) => number,
): Promise<void> {
  const stream = wire.open(Watch, requests);
  await stream.count(total, weigh).finally(stream.close);
}

interface Delivery {
  /** Lists the watchers of each stream. */
  readonly streams: readonly (readonly Creation[])[];
  /** Each stream receives this number of events in a run. */
  readonly events: number;
  prepare?(): Promise<unknown>;
  write(): Promise<unknown>;
}

/** Times writes and the delivery of their events to watchers that already exist. */
function delivery(scene: Scene, { streams, events, prepare, write }: Delivery): Operation {
  let open: { readonly wire: Wire; readonly streams: Stream[] } | undefined;
  const close = (): void => {
    for (const stream of open?.streams ?? []) stream.close();
  };
  scene.cleanup.add({ close });
  return {
    async prepare(wire) {
      if (open?.wire !== wire) {
        close();
        const opened: Stream[] = [];
        open = { wire, streams: opened };
        await repeat(streams.length, (i) => {
          const requests = (streams[i] ?? []).map(watchCreation);
          const stream = wire.open(Watch, requests);
          opened.push(stream);
          return stream.count(requests.length);
        });
      }
      await prepare?.();
    },
    run: () => Promise.all([...(open?.streams ?? []).map((stream) => stream.count(events, eventsOf)), write()]),
  };
}

/**
 * Times the delete of `keys` keys. The watchers see only deletions, so that the keys can be written before each run.
 */
function deletion(scene: Scene, keys: number, watchers: readonly Creation[], events = keys): Operation {
  return delivery(scene, {
    streams: [watchers.map((watcher) => ({ ...watcher, filters: [etcdserverpb.FilterType.NOPUT] }))],
    events,
    prepare: () => scene.fill(keys, { versions: 1 }),
    write: () => deleteAll(scene),
  });
}

/** Times `puts` puts of one key that each watcher of the streams receives. */
function fanOut(scene: Scene, { streams = 1, watchers = 1, puts = 1 }, fields: Creation = {}): Operation {
  const key = scene.key(0);
  return delivery(scene, {
    streams: times(streams, () => times(watchers, () => ({ key, ...fields }))),
    events: watchers * puts,
    write: () => repeat(puts, () => put(scene, key)),
  });
}

/** Writes `count` keys, and returns the first revision of these writes. */
async function writeHistory(scene: Scene, count: number, versions = 1): Promise<number> {
  const startRevision = (await scene.revision()) + 1;
  await scene.fill(count, { versions });
  return startRevision;
}

const requestRows: readonly Row[] = [
  {
    name: 'Watch: new watchers',
    ...sharedStream,
    size: 200,
    setUp(scene) {
      const requests = times(scene.size, (i) => watchCreation({ key: scene.key(i) }));
      return { run: (wire) => read(wire, requests, scene.size) };
    },
  },
  {
    name: 'Watch: new streams',
    covers,
    size: 20,
    setUp: (scene) => ({
      run: (wire) => repeat(scene.size, (i) => read(wire, [watchCreation({ key: scene.key(i) })], 1)),
    }),
  },
  {
    name: 'Watch: new and canceled watchers of prefixes',
    ...sharedStream,
    size: 200,
    setUp(scene) {
      const requests = [
        ...times(scene.size, (i) => watchCreation(prefixOf(scene.key(i)))),
        ...times(scene.size, (watchId) => ({ cancelRequest: WatchCancelRequest.create({ watchId }) })),
      ];
      return { run: (wire) => read(wire, requests, scene.size, ({ canceled }) => Number(canceled)) };
    },
  },
  {
    name: 'Watch: new watchers and 100 progress requests',
    covers,
    size: 200,
    // etcd's proxy ignores these requests.
    interfaces: ['grpc'],
    setUp(scene) {
      // etcd drops progress responses when more than 128 responses wait.
      const count = 100;
      const requests = [
        ...times(scene.size, (i) => watchCreation({ key: scene.key(i), progressNotify: true })),
        ...times(count, () => ({ progressRequest: WatchProgressRequest.create({}) })),
      ];
      return { run: (wire) => read(wire, requests, count, ({ created }) => Number(!created)) };
    },
  },
];

const eventRows: readonly Row[] = [
  { name: 'Watch: puts for one watcher', covers, size: 50, setUp: (scene) => fanOut(scene, { puts: scene.size }) },
  {
    name: 'Watch: puts with prev_kv',
    covers,
    size: 50,
    setUp: (scene) => fanOut(scene, { puts: scene.size }, { prevKv: true }),
  },
  {
    name: 'Watch: fan-out on one stream',
    ...sharedStream,
    size: 200,
    setUp: (scene) => fanOut(scene, { watchers: scene.size, puts: 5 }),
  },
  {
    name: 'Watch: fan-out on many streams',
    covers,
    size: 30,
    setUp: (scene) => fanOut(scene, { streams: scene.size, puts: 10 }),
  },
  {
    name: 'Watch: fan-out of 20 KB on a full stream',
    ...sharedStream,
    size: 300,
    shape: { valueOwnBytes: 20_000 },
    setUp: (scene) => fanOut(scene, { watchers: scene.size }),
  },
  {
    name: 'Watch: a put for each watcher of a prefix',
    ...sharedStream,
    size: 200,
    setUp: (scene) =>
      delivery(scene, {
        streams: [times(scene.size, (i) => prefixOf(scene.key(i)))],
        events: scene.size,
        write: () => scene.fill(scene.size, { versions: 1 }),
      }),
  },
  {
    name: 'Watch: a large delete with prev_kv in fragments',
    covers,
    size: 300,
    shape: { valueOwnBytes: 2000 },
    // etcd's proxy joins the fragments.
    interfaces: ['grpc'],
    setUp: (scene) => deletion(scene, scene.size, [{ ...scene.range, prevKv: true, fragment: true }]),
  },
  {
    name: 'Watch: a large delete with a watcher for each key',
    ...sharedStream,
    size: 500,
    shape: shortValues,
    setUp: (scene) =>
      deletion(
        scene,
        scene.size,
        times(scene.size, (i) => ({ key: scene.key(i) })),
      ),
  },
  {
    name: 'Watch: a large delete beside idle watchers',
    covers,
    size: 500,
    shape: shortValues,
    interfaces: ['grpc'],
    setUp(scene) {
      const idle = times(4 * scene.size, (i) => ({ key: utf8ToBytes(`other/${i}`) }));
      return deletion(scene, scene.size, [{ key: scene.key(0) }, ...idle], 1);
    },
  },
];

const catchUpRows: readonly Row[] = [
  {
    name: 'Watch: catch-up of one watcher with prev_kv',
    covers,
    size: 200,
    shape: { valueOwnBytes: 100 },
    async setUp(scene) {
      const startRevision = await writeHistory(scene, scene.size, 2);
      const requests = [watchCreation({ ...scene.range, startRevision, prevKv: true })];
      return { run: (wire) => read(wire, requests, 2 * scene.size, eventsOf) };
    },
  },
  {
    name: 'Watch: catch-up of a watcher for each key',
    ...sharedStream,
    size: 100,
    async setUp(scene) {
      const startRevision = await writeHistory(scene, scene.size, 2);
      const requests = times(scene.size, (i) => watchCreation({ key: scene.key(i), startRevision }));
      return { run: (wire) => read(wire, requests, 2 * scene.size, eventsOf) };
    },
  },
  {
    name: 'Watch: catch-up of 20 wide watchers through the history of other keys',
    covers,
    size: 1000,
    async setUp(scene) {
      // The range has too many keys for the search in the index that each new watcher makes.
      const wide = (i: number) => utf8ToBytes(`wide/${i}`);
      await repeat(300, (i) => put(scene, wide(i)));
      const first = await writeHistory(scene, scene.size);
      const { header } = await put(scene, wide(0));
      const revisions = (header?.revision ?? 0) - first;
      const creation = (i: number) =>
        watchCreation({ ...prefixOf(utf8ToBytes('wide/')), startRevision: first + (i % revisions) });
      return { run: (wire) => repeat(20, (i) => read(wire, [creation(i)], 1, eventsOf), 20) };
    },
  },
];

export const watchRows: readonly Row[] = [...requestRows, ...eventRows, ...catchUpRows];
