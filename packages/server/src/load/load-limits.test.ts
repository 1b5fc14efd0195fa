import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, type Init, type Method, othersName, services, v3electionpb } from '@quorate/api';
import { concatBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { type Call, localPeer, type Peer } from '@quorate/transport';
import { ClientTable } from './client-table.ts';
import { PrefixTable } from './prefix-table.ts';
import { RequestSummary, requestReaders } from './request-summary.ts';
import { Sampler } from './sampler.ts';
import { SlowestRequests } from './slowest-requests.ts';
import { mergeTables, Tally } from './tally.ts';

const { KV, Watch, Lease, Lock, Election } = services;
const { RequestOp, TxnRequest, PutRequest } = etcdserverpb;
const key = latin1ToBytes('k');

function summaryOf<Q>(method: Method<Q, unknown>, request: Init<Q> | Uint8Array): string {
  const message = request instanceof Uint8Array ? request : method.request.encode(method.request.create(request));
  const summary = new RequestSummary();
  // The fields of an earlier request must not remain.
  summary.read(requestReaders.get(KV.methods.Put.path), Uint8Array.of(0x0a, 1, 0x78));
  summary.read(requestReaders.get(method.path), message);
  const facts = [
    latin1FromBytes(message, summary.start, summary.end),
    summary.isWrite && 'write',
    summary.isLight && 'light',
  ];
  return facts.filter(Boolean).join(' ');
}

test('each method counts for its key, as a write or as a read, and only small requests are light', () => {
  const leader = v3electionpb.LeaderKey.create({ name: latin1ToBytes('n'), key });
  const createRequest = etcdserverpb.WatchCreateRequest.create({ key });
  const { Campaign, Proclaim, Resign, Leader, Observe } = Election.methods;
  const table = {
    k: [
      summaryOf(KV.methods.RangeStream, { key }),
      summaryOf(Watch.methods.Watch, { createRequest }),
      summaryOf(Leader, { name: key }),
      summaryOf(Observe, { name: key }),
    ],
    'k write': [
      ...[summaryOf(KV.methods.Put, { key, value: new Uint8Array(4091) }), summaryOf(KV.methods.DeleteRange, { key })],
      ...[summaryOf(Lock.methods.Lock, { name: key }), summaryOf(Lock.methods.Unlock, { key })],
      ...[summaryOf(Campaign, { name: key }), summaryOf(Proclaim, { leader }), summaryOf(Resign, { leader })],
    ],
    'k write light': [summaryOf(KV.methods.Put, { key, value: new Uint8Array(4090) })],
    light: [summaryOf(Lease.methods.LeaseKeepAlive, { id: 1n })],
    '': [summaryOf(Lease.methods.LeaseGrant, { ttl: 1 }), summaryOf(KV.methods.Txn, { success: [RequestOp.create()] })],
  };
  for (const [expected, summaries] of Object.entries(table))
    assert.deepEqual(
      summaries,
      summaries.map(() => expected),
    );
  const isLight = (length: number) => summaryOf(KV.methods.Range, { key: new Uint8Array(length) }).endsWith('light');
  assert.deepEqual([isLight(4093), isLight(4094)], [true, false]);
});

test('the search for a key ends after four nested transactions, 4,096 fields, and at a group of a long request', () => {
  const nested = (depth: number): etcdserverpb.TxnRequest => {
    const op = depth === 0 ? { requestPut: PutRequest.create({ key }) } : { requestTxn: nested(depth - 1) };
    return TxnRequest.create({ failure: [RequestOp.create(), RequestOp.create(op)] });
  };
  assert.deepEqual([summaryOf(KV.methods.Txn, nested(4)), summaryOf(KV.methods.Txn, nested(5))], ['k write', '']);
  const after = (count: number, field: number[], tail = 0) =>
    summaryOf(
      KV.methods.RangeStream,
      concatBytes([
        ...new Array(count).fill(Uint8Array.from(field)),
        Uint8Array.of(0x0a, 1, 0x6b),
        new Uint8Array(tail),
      ]),
    );
  assert.deepEqual([after(4095, [0x18, 0]), after(4096, [0x18, 0])], ['k', '']);
  assert.deepEqual([after(1, [0x7b, 0x7c], 4091), after(1, [0x7b, 0x7c], 4092)], ['k', '']);
});

test('the sample has one in 16 and then one in 128 requests, from the counts on that the documentation names', () => {
  const sampler = new Sampler();
  const weightsAt = (ofMethod: number, ofClient: number) => {
    const [method, client] = [new Tally(), new Tally()];
    const weights = Array.from({ length: 4096 }, () => {
      [method.lightRequests, client.lightRequests] = [ofMethod - 1, ofClient - 1];
      return sampler.nextWeight(method, client);
    });
    const sum = weights.reduce((one, other) => one + other);
    assert.ok(sum > 2048 && sum < 8192, 'the sample stands for all requests');
    return Math.max(...weights);
  };
  assert.deepEqual([weightsAt(1000, 9999), weightsAt(99_999, 50), weightsAt(1001, 51)], [1, 1, 16]);
  assert.deepEqual([weightsAt(16_000, 9999), weightsAt(99_999, 800), weightsAt(16_001, 801)], [16, 16, 128]);
});

function clientTable() {
  const state = { user: '' };
  const table = new ClientTable({ isAuthEnabled: true, userOf: () => state.user });
  const peerAt = (address: string, certificate: object | null = null) => ({ address, certificate }) as Peer;
  const find = (peer: Peer, fields: Record<string, string> = {}, { isStream = false, isLight = false } = {}) => {
    const metadata = { get: (name: string) => fields[name], getAll: (name: string) => [fields[name] ?? ''] };
    return table.find(double<Call>({ peer, metadata }), isStream, isLight);
  };
  return { state, table, peerAt, find };
}

test('a connection changes its row with its token, and when the member learns the user of that token', () => {
  const { state, peerAt, find } = clientTable();
  const peer = peerAt('host:1');
  assert.equal(find(peer, { token: 'a' }, { isStream: true }).name, 'host:1');
  const nameFor = (user: string, token?: string) => {
    state.user = user;
    return find(peer, token === undefined ? {} : { token }).name;
  };
  assert.deepEqual(
    [nameFor('al', 'a'), nameFor('', 'a'), nameFor('bo', 'b'), nameFor('bo')],
    ['user al', 'user al', 'user bo', 'host:1'],
  );
  const certified = (commonName: string, verified: boolean) => find(peerAt('host:2', { commonName, verified })).name;
  assert.deepEqual(
    [certified('cn', true), certified('cn', false), certified('', true)],
    ['certificate cn', 'host', 'host'],
  );
  const viaGateway = (address: string) =>
    find(localPeer, { 'x-forwarded-for': address, 'grpcgateway-user-agent': 'curl' }, { isStream: true });
  assert.deepEqual([viaGateway('one').name, viaGateway('two').name, viaGateway('two').agent], ['one', 'two', 'curl']);
});

test('light requests fill 1,024 rows of clients and others 2,048, and each interval frees the rows that it does not keep', () => {
  const { table, peerAt, find } = clientTable();
  const fill = (prefix: string, isLight: boolean) =>
    Array.from({ length: 1100 }, (_, i) => find(peerAt(`${prefix}${i}:1`), {}, { isLight })).filter(
      ({ name }) => name !== othersName,
    ).length;
  const [kept, dropped, late] = [peerAt('kept:1'), peerAt('dropped:1'), peerAt('late:1')];
  const streamOf = (peer: Peer) => find(peer, {}, { isStream: true });
  const before = [streamOf(kept), streamOf(dropped)];
  assert.deepEqual([fill('light', true), fill('heavy', false)], [1022, 1024]);
  for (const client of [...before, streamOf(late)]) client.add(1, 0, 0, 0, 0);
  assert.deepEqual(
    table.rows().map(({ name }) => name),
    ['kept:1', 'dropped:1', othersName],
  );
  table.restart(new Set(['kept:1']));
  assert.deepEqual([table.rows(), streamOf(kept) === before[0], streamOf(dropped) === before[1]], [[], true, false]);
  assert.equal(streamOf(late).name, 'late:1');
});

function prefixTable() {
  const table = new PrefixTable();
  const find = (text: string, isLight = false) => table.find(latin1ToBytes(`/${text}/`), 1, 1 + text.length, isLight);
  return { table, find };
}

test('a key counts for its folders, or for its letters before a digit, and other bytes than UTF-8 keep their own name', () => {
  const { find } = prefixTable();
  const names = {
    ...{
      job0: 'job…',
      job9: 'job…',
      'job:': 'job:',
      '7up': '7up',
      '/': '/',
      '/a': '/a',
      'a/': 'a/',
      'b/': 'b/',
      'b/c': 'b/',
    },
    ...{ '\0': '(all keys)', '\xc3\xa9/x': 'é/', '\xfe/x': '\\xfe/', '\xff/x': '\\xff/' },
    ...{
      ['x'.repeat(128)]: 'x'.repeat(128),
      [`${'x'.repeat(128)}/`]: `${'x'.repeat(128)}…`,
      [`${'x'.repeat(127)}/y`]: `${'x'.repeat(127)}/`,
    },
  };
  assert.deepEqual(Object.fromEntries(Object.keys(names).map((text) => [text, find(text).name])), names);
});

test('light requests and deep prefixes fill only their share of the table of prefixes', () => {
  const added = (count: number, isLight: boolean, keyOf: (i: number) => string) => {
    const { table, find } = prefixTable();
    for (let i = 0; i < count; i++) find(keyOf(i), isLight).add(1, 0, 0, 0, 0);
    return table.rows().filter(({ name }) => name !== othersName).length;
  };
  const [flat, wide, deep] = [
    (i: number) => `${i}/`,
    (i: number) => `${i >> 6}/${i}/`,
    (i: number) => `a/${i >> 6}/${i}/`,
  ];
  assert.deepEqual([added(300, false, flat), added(300, true, flat)], [256, 128]);
  assert.deepEqual([added(2100, false, wide), added(2100, true, wide)], [2048, 1536]);
  // The folders of the second level still find space.
  assert.deepEqual([added(1024, false, deep), added(768, true, deep)], [1024, 768]);
});

test('an interval keeps only the named prefixes whose parents it keeps, and a call finds its removed prefix again', () => {
  const { table, find } = prefixTable();
  const [kept, orphan, watched] = [find('a/b/'), find('c/d/'), table.findWatched('e/f')];
  for (const prefix of [kept, orphan]) prefix.add(1, 0, 0, 0, 0);
  assert.deepEqual(
    table
      .rows()
      .map(({ name, parent }) => `${name} in ${parent}`)
      .sort(),
    ['a/ in ', 'a/b/ in a/', 'c/ in ', 'c/d/ in c/'],
  );
  table.restart(new Set(['a/', 'a/b/', 'c/d/']));
  assert.deepEqual(
    [table.rows(), kept.isRemoved, orphan.isRemoved, table.findAgain(kept) === kept],
    [[], false, true, true],
  );
  const again = table.findAgain(orphan);
  assert.deepEqual(
    [again.name, again.isRemoved, again === find('c/d/'), table.findWatched('e/f') === watched],
    ['c/d/', false, true, false],
  );
  table.restart(new Set());
  for (let i = 0; i < 256; i++) find(`${i}/`);
  assert.equal(table.findAgain(again).name, othersName);
});

test('a row is empty only without any amount, and a report has 100 rows and the sum of the other top rows', () => {
  for (const [name, amounts] of [
    ['a request with an error', [1, 1, 0, 0]],
    ['a request with time on the event loop', [1, 0, 1, 0]],
    ['a request with read bytes', [1, 0, 0, 1]],
    ['read bytes without a request', [0, 0, 0, 1]],
  ] as const) {
    const tally = new Tally();
    tally.add(amounts[0], amounts[1], amounts[2], amounts[3], 0);
    assert.equal(tally.isEmpty, false, name);
  }
  const rates = (requests: number) => ({ requests, errors: 0, loopMs: 0, readBytes: 0, writtenBytes: 0 });
  const row = (name: string, requests: number, parent = '') => ({ name, parent, ...rates(requests) });
  const busy = Array.from({ length: 100 }, (_, i) => row(`${i}/`, 1000 - i));
  const merge = (prefixes: typeof busy) =>
    mergeTables([{ total: rates(1e6), clients: [], methods: [], prefixes }]).prefixes;
  assert.deepEqual(merge([row('0/below/', 5, '0/'), ...busy]), busy);
  assert.deepEqual(merge([row(othersName, 5000), row('top/', 7), ...busy]), [...busy, row(othersName, 5007)]);
});

test('only a request that is slower than the twentieth of its minute can enter the list of the slowest', () => {
  const slowest = new SlowestRequests(120_000);
  const thresholds = Array.from({ length: 21 }, (_, i) => {
    slowest.add(double({ tookMs: i + 1 }));
    return slowest.thresholdMs;
  });
  assert.deepEqual(thresholds.slice(18), [0, 1, 2]);
  const after = (ms: number) => {
    slowest.advance(ms);
    return [slowest.thresholdMs, slowest.list().length];
  };
  assert.deepEqual(
    [after(59_999), after(1), after(59_999), after(1)],
    [
      [2, 20],
      [0, 20],
      [0, 20],
      [0, 0],
    ],
  );
});

test('the programs of one host or user have separate rows, up to four with an agent', () => {
  for (const user of ['', 'root']) {
    const { state, table, find } = clientTable();
    state.user = user;
    const request = (agent: string) => {
      find(localPeer, { token: 't', 'x-forwarded-for': 'host', 'grpcgateway-user-agent': agent }).requests++;
    };
    const merged = () => {
      const tables = { total: new Tally(), clients: table.rows(), methods: [], prefixes: [] };
      return mergeTables([tables, tables]).clients.map(({ agent, requests }) => `${agent}:${requests / 2}`);
    };
    for (const agent of ['browser', 'curl', 'curl', 'c', 'd', 'e', 'f', 'browser', 'curl']) request(agent);
    assert.deepEqual(merged().sort(), [':2', 'browser:2', 'c:1', 'curl:3', 'd:1']);
    // An idle program frees its row.
    const kept = new Set(table.rows().map(({ name }) => name));
    table.restart(kept);
    request('curl');
    table.restart(kept);
    request('e');
    assert.deepEqual(merged(), ['e:1']);
  }
});
