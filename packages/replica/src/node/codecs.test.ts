import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { BlockList } from 'node:net';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import type { Codec } from '../library/api.ts';
import { jsonCodec } from '../library/format/json-codec.ts';
import { structuredCodec } from './structured-codec.ts';
import { listCluster } from './testing/list-cluster.ts';

const copy = (codec: Codec, value: unknown) => codec.decode(codec.encode(value, 'result'), 'result');

function nested(levels: number, wrap: (inner: unknown) => unknown = (next) => ({ next })): unknown {
  let value: unknown = 0;
  for (let i = 0; i < levels; i++) value = wrap(value);
  return value;
}

class Account {
  readonly #balance = 5;

  get balance(): number {
    return this.#balance;
  }
}

test('structuredCodec brings back 1,000 levels of every kind, and rejects more', () => {
  const wrappers: ((inner: unknown) => unknown)[] = [
    (next) => ({ next }),
    (next) => [next],
    (next) => Object.assign([], { 5000: next }),
    (next) => Object.assign([], { next }),
    (next) => new Map([[next, 1]]),
    (next) => new Map([[1, next]]),
    (next) => new Set([next]),
    (cause) => new Error('failed', { cause }),
  ];
  for (const wrap of wrappers) {
    copy(structuredCodec, nested(1000, wrap));
    for (const levels of [1002, 3000])
      assert.throws(() => structuredCodec.encode(nested(levels, wrap), 'snapshot'), /^.{20,200}more than 1000 levels/);
  }
});

test('structuredCodec rejects what would not come back, and names the cause and the place', () => {
  const cyclic = new Error('failed');
  cyclic.cause = { cyclic };
  const causes: [unknown, string][] = [
    [new Blob(['a']), ' has the type Blob'],
    [new File(['a'], 'a'), ' has the type File'],
    [new URL('http://localhost'), ' has the type URL'],
    [new Headers(), ' has the type Headers'],
    [new DOMException('failed'), ' has the type DOMException'],
    [createSecretKey('secret', 'utf8'), ' has the type KeyObject'],
    [new SharedArrayBuffer(1), ' has the type SharedArrayBuffer'],
    [
      runInNewContext('new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))'),
      ' has the type WebAssembly.Module',
    ],
    [Promise.resolve(), ' has the type Promise'],
    [new BlockList(), ' is an instance of BlockList with only private state'],
    [new Account(), ' is an instance of Account with only private state'],
    [new Proxy({}, {}), ' is a Proxy'],
    [() => {}, ' is a function'],
    [cyclic, '.cause.cyclic is an error inside its own cause'],
  ];
  for (const [part, cause] of causes) {
    assert.throws(
      () => structuredCodec.encode({ users: new Map([['ada', [0, part]]]) }, 'command'),
      {
        message: `value.users.get("ada")[1]${cause}, which structuredCodec cannot store`,
      },
      cause,
    );
  }
});

test('structuredCodec stores data types, cycles, shared objects and the values of another realm', () => {
  class Point {
    x = 1;

    get [Symbol.toStringTag](): string {
      return 'Point';
    }
  }
  const error = new RangeError('failed', { cause: { code: 1 } });
  const data: unknown[] = [new Date(0), /a/g, 1n, Object(1n), undefined, new Set([new Map()]), new ArrayBuffer(1)];
  data.push(data, error, error, new Point(), new (class {})(), Object.create(null), Float64Array.of(1));
  data.push(runInNewContext('[{}, { a: [1] }, new Map([[1, 2]]), new Date(0), new (class {})()]'));
  assert.deepEqual(copy(structuredCodec, data), structuredClone(data));
  assert.deepEqual(copy(structuredCodec, [new Int8Array(new SharedArrayBuffer(1))]), [Int8Array.of(0)]);
  // This value has 2 ** 100 paths.
  const branching = nested(100, (next) => [next, next]);
  copy(structuredCodec, branching);
  assert.equal((copy(structuredCodec, new Array(2 ** 32 - 1)) as unknown[]).length, 2 ** 32 - 1);
});

test('the JSON codec checks what toJSON returns, and rejects private state', () => {
  const converting = (result: unknown) => ({ toJSON: () => result });
  const rejects = (value: unknown, message: RegExp) => assert.throws(() => jsonCodec.encode(value, 'result'), message);
  rejects(converting(undefined), /value\.toJSON\(\) has the type Undefined/);
  rejects({ a: converting({ b: new Map() }) }, /value\.a\.toJSON\(\)\.b has the type Map/);
  rejects(converting(nested(3000)), /value\.toJSON\(\)\.next.*more than 1000 levels/);
  rejects([new Account()], /value\[0] is an instance of Account/);
  const value = { a: converting({ at: new Date(0), method() {} }), b: converting(undefined), c: new (class {})() };
  assert.deepEqual(copy(jsonCodec, value), { a: { at: '1970-01-01T00:00:00.000Z' }, c: {} });
  copy(jsonCodec, nested(1000));
});

test('a node rejects a command that it could not decode, and continues', async (t) => {
  const node = await (await listCluster(t, 1, { codec: structuredCodec })).start(1);
  await assert.rejects(node.propose(nested(3000)), { code: 'replica/invalid-argument', message: /1000 levels/ });
  assert.equal(await node.propose('a'), 1);
});
