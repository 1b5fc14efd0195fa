import assert from 'node:assert/strict';
import { etcdserverpb, type Init, services } from '@quorate/api';
import { repeat, times } from './repeat.ts';
import { puts } from './requests.ts';
import type { Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { Shape } from './shape.ts';

const { Compare, CompareResult, CompareTarget, RangeRequest, RequestOp, SortOrder, SortTarget } = etcdserverpb;
const { Compact, DeleteRange, Put, Range, RangeStream, Txn } = services.KV.methods;

interface RangeCase {
  readonly name: string;
  readonly size?: number;
  readonly shape?: Partial<Shape>;
  readonly request: Init<etcdserverpb.RangeRequest>;
  /** Reads the revision before the last version of all keys. */
  readonly isOld?: true;
}

const descending = (sortTarget: etcdserverpb.SortTarget) => ({ sortTarget, sortOrder: SortOrder.DESCEND });

const rangeCases: readonly RangeCase[] = [
  { name: 'all keys', request: {} },
  { name: 'large values', size: 10, shape: { valueOwnBytes: 200_000 }, request: {} },
  { name: 'keys_only', request: { keysOnly: true } },
  { name: 'count_only', size: 2000, request: { countOnly: true } },
  { name: 'first page', size: 2000, request: { limit: 100 } },
  { name: 'old revision', request: {}, isOld: true },
  { name: 'keys_only at an old revision', request: { keysOnly: true }, isOld: true },
  { name: 'count_only at an old revision', request: { countOnly: true }, isOld: true },
  { name: 'filter by revision', request: { maxCreateRevision: 1 } },
  { name: 'keys with 1 KB in common', shape: { keyCommonBytes: 1000 }, request: {} },
  { name: 'sort by key, 1 KB in common', shape: { keyCommonBytes: 1000 }, request: descending(SortTarget.KEY) },
  { name: 'sort by mod revision', request: descending(SortTarget.MOD) },
  { name: 'sort by create revision, limit 1', request: { ...descending(SortTarget.CREATE), limit: 1 } },
  { name: 'sort by version, keys_only', request: { ...descending(SortTarget.VERSION), keysOnly: true } },
  { name: 'sort by value', request: descending(SortTarget.VALUE) },
  {
    name: 'sort by value, 10 KB in common',
    size: 200,
    shape: { valueCommonBytes: 10_000 },
    request: { ...descending(SortTarget.VALUE), limit: 10 },
  },
];

const rangeRow = ({ name, size = 500, shape = {}, request, isOld }: RangeCase): Row => ({
  name: `Range: ${name}`,
  covers: [Range.path],
  size,
  shape,
  async setUp(scene) {
    const revision = await scene.fill(scene.size);
    if (isOld) await scene.fill(scene.size, { versions: 1 });
    const fields = { ...scene.range, ...request, revision: isOld ? revision : 0 };
    return { run: async (wire) => assert.equal((await wire.call(Range, fields)).count, scene.size) };
  },
});

const getRow = (name: string, serializable: boolean, shape: Partial<Shape> = {}): Row => ({
  name: `Range: ${name}`,
  covers: [Range.path],
  size: 100,
  shape,
  async setUp(scene) {
    await scene.fill(scene.size);
    return {
      run: (wire) =>
        repeat(scene.size, async (i) => {
          assert.equal((await wire.call(Range, { key: scene.key(i), serializable })).kvs.length, 1);
        }),
    };
  },
});

const putRow = (
  name: string,
  size: number,
  shape: Partial<Shape>,
  fields: Init<etcdserverpb.PutRequest> = {},
): Row => ({
  name: `Put: ${name}`,
  covers: [Put.path],
  size,
  shape,
  setUp: (scene) => ({
    run: (wire) => repeat(scene.size, (i) => wire.call(Put, { key: scene.key(i), value: scene.value(), ...fields })),
  }),
});

const deleteRow = (name: string, prevKv: boolean, shape: Partial<Shape> = {}): Row => ({
  name: `DeleteRange: ${name}`,
  covers: [DeleteRange.path],
  size: 500,
  shape,
  setUp: (scene) => ({
    prepare: () => scene.fill(scene.size, { versions: 1 }),
    run: async (wire) => assert.equal((await wire.call(DeleteRange, { ...scene.range, prevKv })).deleted, scene.size),
  }),
});

const exists = (range: Init<etcdserverpb.Compare>): etcdserverpb.Compare =>
  Compare.create({ ...range, target: CompareTarget.MOD, result: CompareResult.GREATER, modRevision: 0 });

function txnRow(name: string, size: number, requests: (scene: Scene) => Init<etcdserverpb.TxnRequest>[]): Row {
  return {
    name: `Txn: ${name}`,
    covers: [Txn.path],
    size,
    async setUp(scene) {
      await scene.fill(scene.size);
      const all = requests(scene);
      return { run: (wire) => repeat(all.length, async (i) => assert((await wire.call(Txn, all[i] ?? {})).succeeded)) };
    },
  };
}

const read = (key: Uint8Array): etcdserverpb.RequestOp =>
  RequestOp.create({ requestRange: RangeRequest.create({ key }) });

export const keyRows: readonly Row[] = [
  putRow('single keys', 100, {}),
  putRow('prev_kv', 100, {}, { prevKv: true }),
  putRow('keys with 1 KB in common', 100, { keyCommonBytes: 1000 }),
  putRow('large values', 5, { valueOwnBytes: 200_000 }),
  getRow('single keys', false),
  getRow('single keys, serializable', true),
  getRow('single keys with 1 KB in common', false, { keyCommonBytes: 1000 }),
  ...rangeCases.map(rangeRow),
  {
    name: 'RangeStream: all keys',
    covers: [RangeStream.path],
    size: 500,
    // etcd's proxy does not have this method.
    interfaces: ['grpc'],
    async setUp(scene) {
      await scene.fill(scene.size);
      return {
        run: (wire) =>
          wire
            .open(RangeStream, [scene.range])
            .count(scene.size, ({ rangeResponse }) => rangeResponse?.kvs.length ?? 0),
      };
    },
  },
  {
    name: 'DeleteRange: single keys',
    covers: [DeleteRange.path],
    size: 100,
    setUp: (scene) => ({
      prepare: () => scene.fill(scene.size, { versions: 1 }),
      run: (wire) => repeat(scene.size, (i) => wire.call(DeleteRange, { key: scene.key(i) })),
    }),
  },
  deleteRow('all keys', false),
  deleteRow('all keys, prev_kv', true),
  deleteRow('keys with 1 KB in common', false, { keyCommonBytes: 1000 }),
  txnRow('conditional puts', 100, (scene) =>
    times(scene.size, (i) => ({
      compare: [exists({ key: scene.key(i) })],
      success: puts([{ key: scene.key(i), value: scene.value() }]),
      failure: [read(scene.key(i))],
    })),
  ),
  txnRow('more puts in each', 12, (scene) =>
    times(20, () => ({ success: puts(times(scene.size, (i) => ({ key: scene.key(i), value: scene.value() }))) })),
  ),
  txnRow('more reads in each', 12, (scene) =>
    times(20, () => ({ success: times(scene.size, (i) => read(scene.key(i))) })),
  ),
  txnRow('nested puts', 6, (scene) =>
    times(20, () => ({
      success: times(scene.size, (i) =>
        RequestOp.create({
          requestTxn: Txn.request.create({ success: puts([{ key: scene.key(i), value: scene.value() }]) }),
        }),
      ),
    })),
  ),
  txnRow('condition on a range', 500, (scene) => [
    { compare: [exists(scene.range)], success: puts([{ key: scene.key(0) }]) },
  ]),
  {
    name: 'Compact: physical',
    covers: [Compact.path],
    size: 300,
    setUp(scene) {
      let revision = 0;
      return {
        async prepare() {
          revision = await scene.fill(scene.size, { versions: 2 });
        },
        run: (wire) => wire.call(Compact, { revision, physical: true }),
      };
    },
  },
];
