import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { utl } from '../testing/run-utl.ts';
import { createStore } from '../testing/sample-store.ts';

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');

/** Returns the data directory of a member that has stored two keys and a user. */
async function stoppedMember(): Promise<string> {
  const dataDir = join(scratchDir('utl'), 'data');
  const member = await startQuorate({ dataDir, flags: { name: 'm1' } });
  const post = async (path: string, body: object) => {
    const response = await fetch(`${member.clientUrls[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    assert.equal(response.status, 200, await response.text());
  };
  await post('kv/put', { key: base64('two\nlines'), value: base64('\xff') });
  await post('kv/put', { key: base64('k'), value: base64('v') });
  await post('auth/user/add', { name: 'u', password: 'secret' });
  await member.stop();
  return dataDir;
}

test('the overview of a data directory has the members, the revision and the log', async () => {
  const dataDir = await stoppedMember();
  const { code, stdout } = await utl('inspect', dataDir);
  assert.equal(code, 0);
  for (const line of [/^ {2}member +\w+, name "m1", /m, /^ {2}revision +3$/m, /^ {2}bucket +key: 2 keys$/m]) {
    assert.match(stdout, line);
  }
  const { database, log } = JSON.parse((await utl('inspect', dataDir, '-w', 'json')).stdout);
  assert.equal(database.members[0].id, log.memberId);
  assert.equal(database.appliedIndex, log.entries.last);
  assert.deepEqual([database.buckets.key, database.buckets.authUsers, log.entries.first], [2, 1, 1]);
});

test('each log entry is one line with its decoded request, and passwords are hidden', async () => {
  const dataDir = await stoppedMember();
  const { stdout } = await utl('inspect', dataDir, '--log');
  const lines = stdout.trimEnd().split('\n');
  assert.match(lines[0] ?? '', /^1\t1\tconf_change\tAddNode \w+ \{"id":/);
  assert.deepEqual(
    lines.map((line) => line.split('\t')[0]),
    lines.map((_, i) => String(i + 1)),
  );
  const index = lines.findIndex((line) => line.endsWith('\tput\tkey="two\\nlines" value="\\xff"')) + 1;
  assert.ok(index > 0, stdout);
  assert.match(stdout, /\tauth_user_add\tname="u" /);
  assert.doesNotMatch(stdout, /secret|\$2a/);
  const range = [`--from=${index}`, `--to=${index + 1}`];
  const objects = (await utl('inspect', dataDir, '--log', '-w', 'json', ...range)).stdout.trimEnd().split('\n');
  assert.deepEqual(
    objects.map((line) => JSON.parse(line).request),
    [
      { key: base64('two\nlines'), value: base64('\xff') },
      { key: base64('k'), value: base64('v') },
    ],
  );
});

test('the content of a bucket is listed in decoded form', async () => {
  const file = join(scratchDir('utl'), 'a.db');
  await createStore(file);
  const list = async (name: string, ...flags: string[]) =>
    (await utl('inspect', file, '--bucket', name, ...flags)).stdout;
  assert.equal(
    await list('key'),
    [
      '2_0\tkey="a" create_revision=2 mod_revision=2 version=1 value="1"',
      '3_0\tkey="b" create_revision=3 mod_revision=3 version=1 value="2"',
      '4_0\tkey="a" create_revision=2 mod_revision=4 version=2 value="3"',
      '4_1\tkey="line\\nbreak" create_revision=4 mod_revision=4 version=1 value="\\xff"',
      '5_0t\tkey="b"\n',
    ].join('\n'),
  );
  assert.match(await list('meta'), /^consistent_index\t9\nfinishedCompactRev\t3_0\nscheduledCompactRev\t3_0\n/);
  assert.equal(await list('authUsers'), 'root\tname="root" password=(hidden)\n');
  const user = { key: 'root', value: { name: base64('root'), password: '(hidden)' } };
  assert.deepEqual(JSON.parse(await list('authUsers', '-w', 'json')), user);
  const missing = await utl('inspect', file, '--bucket', 'nothing');
  assert.deepEqual([missing.code, missing.stderr], [1, 'Error: the database has no bucket "nothing"\n']);
});

test('the overview reports a damaged part, and still shows the other', async () => {
  const dataDir = await stoppedMember();
  const wal = join(dataDir, 'member/wal');
  const segment = join(wal, readdirSync(wal).find((name) => name.endsWith('.wal')) ?? '');
  const content = readFileSync(segment);
  content[30] = (content[30] as number) ^ 1;
  writeFileSync(segment, content);
  const { code, stdout } = await utl('inspect', dataDir);
  assert.equal(code, 1);
  assert.match(stdout, /^ {2}member +unknown$/m);
  assert.match(stdout, /^ {2}problem +walpb: crc mismatch: .+ at position: \d+$/m);
  assert.match(stdout, /^ {2}revision +3$/m);
});
