import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { StoredList } from '../node/testing/stored-list.ts';
import { jsonCodec } from './format/json-codec.ts';
import { settingsOf } from './settings.ts';

const machine = new StoredList();
const methods = { apply() {}, snapshot() {}, restore() {} };
const tls = { certFile: 'a', keyFile: 'b', caFile: 'c' };
const settingsWith = (options: object) =>
  settingsOf({ id: 1, peers: { b: ' HTTP://B:2/ ', 1: 'a:1', a: 'c:65535' }, dataDir: 'data', machine, ...options });

test('options get the defaults of the README, and peers get one spelling and one order', () => {
  assert.deepEqual(settingsWith({}), {
    id: '1',
    url: 'http://a:1',
    peers: [
      { id: '1', url: 'http://a:1' },
      { id: 'a', url: 'http://c:65535' },
      { id: 'b', url: 'http://b:2' },
    ],
    listen: 'http://a:1',
    hasTls: false,
    cluster: '',
    dataDir: 'data',
    join: false,
    machine,
    codec: jsonCodec,
    commandBytesMax: 1024 * 1024,
    snapshotEvery: undefined,
    electionMs: 1_000,
    heartbeatMs: 100,
    version: 1,
    compareStates: true,
    chooseLeader: false,
    leaderPriority: 1,
  });
});

test('options at their limits are accepted', () => {
  for (const [name, options] of [
    ['the lower limits', { electionMs: 50, commandBytesMax: 1, snapshotEvery: 1, leaderPriority: 0, join: true }],
    [
      'the upper limits',
      { electionMs: 60_000, commandBytesMax: 64 * 1024 * 1024, listen: 'http://0.0.0.0:1', cluster: 'x' },
    ],
    ['a text as the id, and the switches', { id: 'a', compareStates: false, chooseLeader: true }],
  ] as const) {
    const settings = settingsWith(options);
    assert.deepEqual(settings, { ...settings, ...options }, name);
  }
  settingsWith({ logger: silentLogger, onFatal() {}, timeoutMs: 0.5, signal: new AbortController().signal });
  assert.equal(settingsWith({ tls, peers: { 1: 'a:1' } }).url, 'https://a:1');
  assert.equal(settingsWith({ machine: { ...methods, version: 3 } }).version, 3);
  assert.equal(settingsWith({ tls: undefined, peers: { 1: 'http://a:1' } }).hasTls, false);
});

test('each wrong option is rejected with its name', () => {
  const cases: [object, RegExp][] = [
    [{ datadir: 'a' }, /unknown option datadir; there are id, peers, dataDir/],
    [{ timeoutMs: 0 }, /timeoutMs must be a number above 0, not 0$/],
    [{ timeoutMs: '5' }, /timeoutMs must be a number above 0, not "5"/],
    [{ signal: new AbortController() }, /signal must be/],
    [{ signal: null }, /signal must be/],
    ...[0, '2', 1.5, null, Number.NaN].map((version): [object, RegExp] => [
      { machine: { ...methods, version } },
      /machine.version must be/,
    ]),
    [{ machine: { ...methods, storedPosition: { position: 1 } } }, /machine.storedPosition must be a function/],
    ...[-1, 1.5, '', 'a b', 'a'.repeat(129), true].map((id): [object, RegExp] => [{ id }, /an id must be/]),
    [{ id: 2 }, /peers must contain this node/],
    ...[null, 'a:1', ['a:1'], new Map()].map((peers): [object, RegExp] => [{ peers }, /peers must be an object/]),
    [{ peers: { 1: 'a:1', 2: 'http://A:1' } }, /two peers have the URL/],
    [{ peers: { 1: 7 } }, /a URL must be a string/],
    ...['a:0', 'a:65536', ':1', 'a'].map((url): [object, RegExp] => [{ peers: { 1: url } }, /invalid URL/]),
    [{ peers: { 1: 'https://a:1' } }, /without the option tls/],
    [{ tls }, /with the option tls/],
    [{ tls: { ...tls, caFile: '' }, peers: { 1: 'a:1' } }, /tls.caFile must be a string that is not empty/],
    [{ tls: true, peers: { 1: 'a:1' } }, /tls must be an object/],
    [{ dataDir: '' }, /dataDir must be/],
    [{ dataDir: 7 }, /dataDir must be/],
    [{ join: 'true' }, /join must be true or false/],
    [{ join: true, peers: { 1: 'a:1' } }, /with join, peers must/],
    [{ cluster: 7 }, /cluster must be a string/],
    [{ machine: null }, /machine must be an object/],
    [{ machine: { ...methods, restore: undefined } }, /machine.restore must be a function/],
    [{ machine: { ...methods, async apply() {} } }, /must be synchronous/],
    [{ compareStates: 0 }, /compareStates must be/],
    [{ chooseLeader: 1 }, /chooseLeader must be/],
    [{ leaderPriority: -1 }, /leaderPriority must be an integer from 0 on/],
    [{ codec: { encode() {} } }, /codec.decode must be/],
    [{ logger: { ...silentLogger, warn: 1 } }, /logger.warn must be/],
    [{ onFatal: 'exit' }, /onFatal must be/],
    [{ snapshotEvery: 0 }, /snapshotEvery must be/],
    [{ snapshotEvery: 1.5 }, /snapshotEvery must be/],
    [{ commandBytesMax: 64 * 1024 * 1024 + 1 }, /commandBytesMax must be/],
    [{ electionMs: 49 }, /electionMs must be an integer from 50 to 60000/],
    [{ electionMs: 60_001 }, /electionMs must be/],
  ];
  for (const [options, message] of cases)
    assert.throws(() => settingsWith(options), { code: 'replica/invalid-argument', message });
  // @ts-expect-error
  assert.throws(() => settingsOf(null), /the options must be an object/);
});
