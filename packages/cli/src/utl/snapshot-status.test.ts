import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { Database } from '@quorate/bbolt';
import { scratchDir } from '@quorate/harness';
import { utl } from './testing/run-utl.ts';
import { createSnapshot, createStore, sampleSnapshot } from './testing/sample-store.ts';

/** etcdutl 3.7.4 prints this for the same file. */
const outputs = {
  simple: 'a6e3bb5e, 5, 2, 16 kB, 3.7.0\n',
  fields: '"Hash" : 2799942494\n"Revision" : 5\n"Keys" : 2\n"Size" : 16384\n"Version" : 3.7.0\n',
  json: '{"hash":2799942494,"revision":5,"totalKey":2,"totalSize":16384,"version":"3.7.0"}\n',
  table: `┌──────────┬──────────┬────────────┬────────────┬─────────┐
│   HASH   │ REVISION │ TOTAL KEYS │ TOTAL SIZE │ VERSION │
├──────────┼──────────┼────────────┼────────────┼─────────┤
│ a6e3bb5e │        5 │          2 │      16 kB │   3.7.0 │
└──────────┴──────────┴────────────┴────────────┴─────────┘
`,
};

test('the status of a snapshot is the same as that of etcdutl, in all formats', async () => {
  const { snapshot: file } = await sampleSnapshot();
  const content = readFileSync(file);
  for (const [format, stdout] of Object.entries(outputs)) {
    assert.deepEqual(await utl('snapshot', 'status', file, '-w', format), { code: 0, stdout, stderr: '' });
  }
  for (const [format, message] of [
    ['protobuf', 'protobuf not supported as output format'],
    ['yaml', 'unsupported output format'],
  ] as const) {
    const outcome = await utl('snapshot', 'status', file, '-w', format);
    assert.deepEqual(outcome, { code: 4, stdout: '', stderr: `Error: ${message}\n` });
  }
  assert.deepEqual(readFileSync(file), content, 'the file is only read');
});

test('a file that is no valid database is rejected with the reason', async () => {
  const directory = scratchDir('utl');
  const file = join(directory, 'a.db');
  await createStore(file);
  const valid = readFileSync(file);
  const statusOf = async (content: Uint8Array) => {
    writeFileSync(file, content);
    return utl('snapshot', 'status', file);
  };
  assert.deepEqual(await statusOf(Buffer.from('text')), { code: 1, stdout: '', stderr: 'Error: invalid database\n' });
  assert.match((await statusOf(valid.subarray(0, 9000))).stderr, /^Error: invalid database: \d+ pages do not fit/);
  const damaged = Buffer.from(valid);
  damaged.fill(0xff, 2 * 4096);
  const { code, stderr } = await statusOf(damaged);
  assert.equal(code, 1);
  assert.match(stderr, /^Error: snapshot file integrity check failed\. \d+ errors found\.\n(?:page \d+: .+\n)+$/);
  const missing = join(directory, 'missing');
  assert.deepEqual(await utl('snapshot', 'status', missing), {
    code: 1,
    stdout: '',
    stderr: `Error: stat ${missing}: no such file or directory\n`,
  });
  assert.equal((await utl('snapshot', 'status')).code, 128);
});

test('status rejects the files that restore rejects, but accepts a database without a checksum', async () => {
  const directory = scratchDir('utl');
  const file = join(directory, 'a.db');
  await (await Database.open({ disk: new NodeDisk(), clock: new NodeClock() }, file)).close();
  const foreign = readFileSync(file);
  await createSnapshot(file);
  const valid = readFileSync(file);
  const flipped = (position: number) => valid.map((byte, i) => (i === position ? byte ^ 1 : byte));
  for (const [name, content, reason] of [
    ['a flipped bit in the database', flipped(valid.indexOf('secret')), /does not match its sha256/],
    ['a flipped bit in the checksum', flipped(valid.length - 1), /does not match its sha256/],
    ['a missing byte', valid.subarray(0, -1), /truncated or has extra bytes/],
    ['an extra byte', Buffer.concat([valid, Buffer.from('\n')]), /truncated or has extra bytes/],
    ['a database of another program', foreign, /not from etcd/],
  ] as const) {
    writeFileSync(file, content);
    assert.equal((await utl('snapshot', 'restore', file, '--data-dir', join(directory, 'data'))).code, 1, name);
    const { code, stdout, stderr } = await utl('snapshot', 'status', file);
    assert.deepEqual([code, stdout], [1, ''], name);
    assert.match(stderr, reason, name);
  }
  writeFileSync(file, valid.subarray(0, -32));
  assert.deepEqual(await utl('snapshot', 'status', file), { code: 0, stdout: outputs.simple, stderr: '' });
});
