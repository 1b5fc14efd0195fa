import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from './config.ts';
import { settingsFromFile } from './config-file.ts';
import { usageErrorOf } from './testing/usage-error.ts';

const refusal = (tree: unknown) => usageErrorOf(() => makeConfig(settingsFromFile(tree))).message;

test('a value of the wrong type is rejected with the name of its field and both types', () => {
  const prefix = 'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal';
  for (const [key, value, found, type] of [
    ['name', [5], 'array', 'string'],
    ['snapshot-count', -1, 'number -1', 'uint64'],
    ['max-wals', 'five', 'string', 'uint'],
    ['max-wals', 1.5, 'number 1.5', 'uint'],
    ['pre-vote', 2, 'number', 'bool'],
    ['corrupt-check-time', '5 apples', 'string', 'time.Duration'],
    ['log-outputs', 1, 'number', '[]string'],
    ['socket-options', 1, 'number', 'transport.SocketOpts'],
  ] as const) {
    const text = `${found} into Go struct field configYAML.Config.${key} of type ${type}`;
    assert.equal(refusal({ [key]: value }), `${prefix} ${text}`, `${key}: ${value}`);
  }
  for (const [name, tree, text] of [
    [
      'a list instead of URLs',
      { 'listen-peer-urls': [] },
      'array into Go struct field configYAML.configJSON.listen-peer-urls of type string',
    ],
    [
      'a map instead of a nested path',
      { 'peer-transport-security': { 'cert-file': {} } },
      'object into Go struct field securityConfig.configJSON.peer-transport-security.cert-file of type string',
    ],
    ['a list instead of the whole file', [], 'array into Go value of type embed.configYAML'],
  ] as const) {
    assert.equal(refusal(tree), `${prefix} ${text}`, name);
  }
});

test('a rejected value is reported with its line and the values that the setting accepts', () => {
  const source = { at: () => ({ line: 7 }) };
  const { data } = usageErrorOf(() => settingsFromFile({ 'max-request-bytes': 'much' }, source));
  const hint = 'line 7: max-request-bytes takes a whole number of bytes, or a size such as 8GiB';
  assert.deepEqual(data?.fields, { hint });
});

test('numbers, sizes and durations may be quoted, and a text setting keeps a number as it is written', () => {
  const value = (name: string, given: unknown, written?: string) => {
    const place = { line: 1, ...(written === undefined ? {} : { written }) };
    return settingsFromFile({ [name]: given }, { at: () => place }).values.get(name);
  };
  for (const [name, given, text] of [
    ['quota-backend-bytes', '8GB', '8000000000'],
    ['quota-backend-bytes', '8 GiB', '8589934592'],
    ['quota-backend-bytes', '8589934592', '8589934592'],
    ['max-wals', '7', '7'],
    ['grpc-keepalive-min-time', '5m', '5m'],
    ['grpc-keepalive-min-time', '5000000000', '5000000000ns'],
    ['heartbeat-interval', '1s', '1000'],
    ['auth-token-ttl', '5m', '300'],
    ['pre-vote', 'no', 'false'],
    ['auto-compaction-retention', 1, '1'],
  ] as const) {
    assert.equal(value(name, given), text, `${name}: ${given}`);
  }
  assert.equal(value('name', 1.1, '1.10'), '1.10');
  assert.equal(value('initial-cluster-token', true, 'yes'), 'yes');
});

test('an unknown key in a configuration file gets a warning with the nearest known key', () => {
  const cases: [key: string, value: unknown, hint: string | undefined][] = [
    ['hearbeat-interval', 200, 'did you mean heartbeat-interval?'],
    ['quota_backend_bytes', 1, 'use quota-backend-bytes instead'],
    ['cert-file', 'x', 'use cert-file below client-transport-security instead'],
    ['experimental-set-member-localaddr', true, 'use feature-gates: SetMemberLocalAddr=true instead'],
    ['experimental-max-wals', 1, 'use max-wals instead'],
    ['client-crl-file', '', 'use crlfile below clienttlsinfo instead'],
    ['raft-read-timeout', '5s', '--raft-read-timeout can only be set on the command line'],
    ['zzz', 1, undefined],
  ];
  const tree = { ...Object.fromEntries(cases), 'peer-transport-security': { certfile: '' }, '//': 'a comment' };
  const { notes, values } = settingsFromFile(tree, { at: () => ({ line: 3 }) });
  assert.equal(values.size, 0);
  const warnings = notes.map(({ fields }) => [fields?.key, fields?.line, fields?.hint]);
  assert.deepEqual(warnings, [
    ...cases.map(([key, , hint]) => [key, 3, hint]),
    ['peer-transport-security.certfile', 3, 'did you mean cert-file below peer-transport-security?'],
  ]);
});

test('an invalid URL is rejected with the name of its key, except for one key that etcd names wrongly', () => {
  assert.match(refusal({ 'listen-metrics-urls': 'x' }), /^unexpected error setting up listen-metrics-urls: URL scheme/);
  assert.match(
    refusal({ 'advertise-client-urls': 'x' }),
    /^unexpected error setting up advertise-peer-urls: URL scheme/,
  );
});

test('of several keys that differ only in case, the last one in byte order takes effect', () => {
  assert.equal(settingsFromFile({ name: 'a', NAME: 'b' }).values.get('name'), 'a');
  assert.equal(settingsFromFile({ NAME: 'b', name: 'a' }).values.get('name'), 'a');
});

test('the case of keys is ignored, null counts as unset, and an empty list of URLs keeps the default', () => {
  const made = makeConfig(settingsFromFile({ NAME: 'n', 'data-dir': null, 'listen-peer-urls': '' }));
  assert.equal(made.name, 'n');
  assert.equal(made.dataDir, 'n.etcd');
  assert.equal(made.listenPeerUrls[0]?.href, 'http://localhost:2380');
});

test('a configuration file may set client URLs without advertised client URLs', () => {
  const made = makeConfig(settingsFromFile({ 'listen-client-urls': 'http://127.0.0.1:1' }));
  assert.equal(made.advertiseClientUrls[0]?.href, 'http://localhost:2379');
});

test('an empty endpoint and an empty list of endpoints are rejected with different messages', () => {
  const discovery = (endpoints: string[]) => ({ 'discovery-config': { token: 't', client: { endpoints } } });
  assert.equal(refusal(discovery([''])), '--discovery-endpoints must not contain empty endpoints');
  assert.equal(refusal(discovery([])), 'both --discovery-token and --discovery-endpoints must be set');
});
