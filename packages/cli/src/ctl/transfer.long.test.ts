import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync, readSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { after, test } from 'node:test';
import { connect } from '@quorate/client';
import { bundleDir, scratchDir } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { type ProgramOptions, runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback } from '../testing/servers.ts';
import { runCtl } from './main.ts';

const member = await startQuorate({ inMemory: true });
const client = connect(member.clientUrls);
const folder = scratchDir('transfer');
const file = join(folder, 'keys');
const env = { ETCDCTL_ENDPOINTS: member.clientUrls.join() };
const bundle = join(bundleDir, 'ctl.cjs');
const skip = process.platform !== 'linux' && 'this test needs Linux';

after(async () => {
  await client.close();
  await member.stop();
});

const words = (line: string): string[] => line.split(' ').map((word) => (word === 'FILE' ? file : word));
const ctl = (line: string, options?: ProgramOptions) =>
  runProgram((program) => runCtl('ctl', words(line), program), { env, ...options });
const leaseOf = async (key: string) => (await client.get(key))?.lease;
const entries = (prefix: string, count: number, value = ''): string =>
  Array.from({ length: count }, (_, i) => `{"key":"${prefix}${i}","value":"${value}"}\n`).join('');

async function endOf(child: ChildProcess): Promise<string> {
  const [[code, signal], errors] = await Promise.all([once(child, 'close'), child.stderr?.toArray()]);
  return `${code ?? signal} ${errors?.join('')}`;
}

test('an empty source, escapes in .env and a value above the default limit cause warnings', async () => {
  assert.match((await ctl('copy nothing/ to/')).stderr, /the source has no keys/);
  assert.equal((await ctl('copy nothing/ to/ --dest-endpoints=')).code, 128);
  assert.match((await ctl('import --dry-run', { input: 'A="C:\\new"' })).stderr, /read as escapes.*"A"/);
  const input = entries('large', 1, 'x'.repeat(2_000_000));
  assert.match((await ctl('import --dry-run', { input })).stderr, /--max-request-bytes.*"large0"/);
});

test('a key keeps its lease through an export and an import, and a changed expiry is reported', async () => {
  await ctl('import', { input: '{"key":"lock/a","value":"1","ttl":600}' });
  const lease = await leaseOf('lock/a');
  assert.match((await ctl('export lock/')).stdout, /"ttl":600/);
  assert.equal((await ctl('export lock/ --leases=false')).stdout, '{"key":"lock/a","value":"1"}\n');
  for (const line of ['export lock/', 'export lock/ --leases --format=yaml', 'get lock/a -w json']) {
    const outcome = await ctl('import', { input: (await ctl(line)).stdout });
    assert.deepEqual(outcome, { code: 0, stdout: 'created: 0, changed: 0, unchanged: 1\n', stderr: '' });
  }
  await ctl('import', { input: (await ctl('export lock/ --leases')).stdout.replace('"1"', '"2"') });
  const warningOf = async (input: string) => (await ctl('import --dry-run', { input })).stderr;
  assert.match(await warningOf('{"key":"lock/a","value":"2","ttl":5}'), /another TTL/);
  assert.match(await warningOf('{"key":"lock/a","value":"3","ttl":5}'), /new lease/);
  assert.match((await ctl('import', { input: 'lock/a: 3' })).stderr, /keeps the present lease of 1 key.*"lock\/a"/);
  assert.equal(await leaseOf('lock/a'), lease);
  await ctl('import --leases=false', { input: 'lock/a: 4' });
  assert.equal(await leaseOf('lock/a'), 0n);
});

test('a key whose lease has ended still expires after an export of an earlier revision', async () => {
  const lease = await client.leases.grantOnce(600);
  await client.put('ended/a', '1', { lease });
  const revision = (await client.get('ended/a'))?.modRevision;
  await client.leases.revoke(lease);
  const { stdout: input, stderr } = await ctl(`export ended/ --rev=${revision}`);
  assert.match(stderr, /has ended at the source/);
  await ctl('import', { input });
  assert.equal((await client.leases.timeToLive((await leaseOf('ended/a')) ?? 0n)).grantedSeconds, 60);
});

test('an import writes nothing of a file that lacks a TTL, until the user chooses', async () => {
  writeFileSync(file, `${entries('', 300)}{"key":"lock","value":"1","lease":"7"}`);
  const { code, stderr } = await ctl('import FILE --prefix=ask/');
  assert.deepEqual([code, await client.count({ prefix: 'ask/' })], [3, 0]);
  assert.match(stderr, /"ask\/lock" has a lease.*--ttl=SECONDS.*--original-leases.*--leases=false/s);
  await ctl('import FILE --prefix=ask/ --leases=false');
  assert.deepEqual([await client.count({ prefix: 'ask/' }), await leaseOf('ask/lock')], [301, 0n]);
  await ctl('import FILE --prefix=ask/ --ttl=90');
  assert.equal((await client.leases.timeToLive((await leaseOf('ask/lock')) ?? 0n)).grantedSeconds, 90);
  assert.equal(await leaseOf('ask/0'), 0n);
});

test('a copy has a lease unless the user declines it, and diff tells when the expiry differs', async () => {
  await ctl('import', { input: '{"key":"from/a","value":"1","ttl":600}' });
  await ctl('copy from/ to/ --leases=false');
  assert.deepEqual(await ctl('diff from/ to/'), { code: 1, stdout: '~ "a" lease of 600 s -> no expiry\n', stderr: '' });
  assert.match((await ctl('copy from/ to/')).stderr, /adds an expiry/);
  assert.equal((await ctl('diff from/ to/')).code, 0);
});

test('a dry run counts a repeated key as the import does', async () => {
  const input = entries('twice', 1, 'a') + entries('twice', 1, 'b');
  for (const line of ['import --dry-run', 'import'])
    assert.match((await ctl(line, { input })).stdout, /^created: 1, changed: 1,/);
});

test('a file is checked before anything is written, also as the input', async () => {
  const importInput = (skippedBytes: number) => {
    const input = openSync(file, 'r');
    readSync(input, Buffer.alloc(skippedBytes));
    return endOf(spawn(process.execPath, [bundle, 'ctl', 'import', '--prefix=late/'], { env, stdio: [input] })).finally(
      () => closeSync(input),
    );
  };
  writeFileSync(file, `${entries('late/', 300)}{}`);
  assert.match((await ctl('import FILE')).stderr, /^Error: line 301/);
  assert.match(await importInput(0), /^3 Error: line 301/);
  writeFileSync(file, 'A=1\nB=2\n');
  assert.equal(await importInput(4), '0 ');
  assert.equal((await ctl('get late/ --prefix')).stdout, 'late/B\n2\n');
});

test('diff refuses a comparison with itself, and no error has the exit code 1', async () => {
  for (const line of ['diff a', 'diff a a', `diff a --dest-endpoints=${env.ETCDCTL_ENDPOINTS}`])
    assert.match(
      await ctl(line).then(({ code, stderr }) => `${code} ${stderr}`),
      /^(?!0|1 ).*compared with themselves/,
    );
  for (const line of ['diff a --rev=99999', 'diff --unknown']) assert.equal((await ctl(line)).code, 2);
});

test('diff waits for a slow reader', async () => {
  await ctl('import', { input: entries('slow/', 400, 'x'.repeat(2_000)) });
  let queuedMax = 0;
  const stdout = new Writable({
    write(_chunk, _encoding, done) {
      queuedMax = Math.max(queuedMax, this.writableLength);
      setImmediate(done);
    },
  });
  await runProgram((program) => runCtl('ctl', words('diff slow/ none/'), { ...program, stdout }), { env });
  await once(stdout.end(), 'finish');
  assert.ok(queuedMax > 0 && queuedMax < 100_000, String(queuedMax));
});

test('an export of no keys replaces a file only on request', async () => {
  writeFileSync(file, 'earlier');
  assert.deepEqual([(await ctl('export none/ -o FILE')).code, readFileSync(file, 'utf8')], [1, 'earlier']);
  assert.deepEqual([(await ctl('export none/ -o FILE --allow-empty')).code, readFileSync(file, 'utf8')], [0, '']);
});

test('an interrupted import tells exactly what it has written', { skip }, async () => {
  const child = spawn(process.execPath, [bundle, 'ctl', 'import'], { env });
  child.stdin.write(entries('stop/', 1_000));
  for await (const _ of client.watch('stop/0', { fromRevision: 1 })) break;
  child.kill('SIGINT');
  assert.equal(
    await endOf(child),
    `SIGINT ${await client.count({ prefix: 'stop/' })} keys were written before the interruption\n`,
  );
});

test('an interrupted export leaves the earlier file and no partial one', { skip }, async (t) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume());
  writeFileSync(file, 'earlier');
  const line = `ctl export -o FILE --endpoints=127.0.0.1:${await listenOnLoopback(t, silent)}`;
  const child = spawn(process.execPath, [bundle, ...words(line)]);
  await once(silent, 'connection');
  assert.ok(existsSync(`${file}.part`));
  child.kill('SIGINT');
  assert.match(await endOf(child), /^SIGINT .*nothing was written/);
  assert.deepEqual([readFileSync(file, 'utf8'), existsSync(`${file}.part`)], ['earlier', false]);
});

test('ls and history print JSON on request', async () => {
  await client.put('json/a/b', 'x');
  assert.equal((await ctl('ls json/ -w json')).stdout, '{"prefix":"json/a/","count":1}\n{"key":"json/a/b"}\n');
  const { revision, ...change } = JSON.parse((await ctl('history json/a/b -w json')).stdout);
  assert.equal(revision, (await client.get('json/a/b'))?.modRevision);
  assert.deepEqual(change, { type: 'PUT', key: 'json/a/b', value: 'x', version: 1 });
});

test('a terminal shows only the changed lines of a long value', async () => {
  const text = (word: string) => `${'same\n'.repeat(6_000)}${word}\nsame\n${'0'.repeat(500)}${word}`;
  await client.put('old/a', text('on'));
  for (const word of ['on', 'no']) await client.put('new/a', text(word));
  const zeros = '0'.repeat(30);
  const changes = `changed lines:\n  - 6001: "on"\n  + 6001: "no"\n  - 6003: …"${zeros}on"\n  + 6003: …"${zeros}no"\n`;
  assert.equal((await ctl('diff old/ new/', { isTerminal: true })).stdout, `~ "a" ${changes}`);
  assert.ok((await ctl('history new/a', { isTerminal: true })).stdout.endsWith(`version 2, ${changes}`));
  assert.ok((await ctl('diff old/ new/')).stdout.endsWith(`+ "a" ${JSON.stringify(text('no'))}\n`));
});

test('ls starts from the ranges that the roles of the user allow', async (t) => {
  await ctl('import', { input: 'app: {a: [1, 2], b: [1, 2], c: [1]}\nzz: 1' });
  for (const line of ['user add root:r', 'user grant-role root root']) await ctl(line);
  for (const line of ['user add ann:a', 'role add web', 'user grant-role ann web']) await ctl(line);
  for (const range of [
    'read app/a/ --prefix',
    'read app/a/0',
    'readwrite app/b/1',
    'write app/c/0',
    'read empty',
    'read z --from-key',
  ])
    await ctl(`role grant-permission web ${range}`);
  await ctl('auth enable');
  t.after(() => ctl('auth disable --user=root:r'));
  const { stdout, stderr } = await ctl('ls --user=ann:a');
  assert.equal(stdout, 'app/  3 keys\n  a/  2 keys\n  b/  1 key\nzz\n');
  assert.match(stderr, /^Only the keys that/);
  assert.match((await ctl('ls app/c/ --user=ann:a')).stderr, /permission denied\n$/);
});
