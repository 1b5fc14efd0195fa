import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { BackupSetup } from '../testing/backup-setup.ts';
import { hash, jobs, mark } from '../testing/named-files.ts';
import { encodeHash, isTrustedHash } from './hash.ts';
import { decodeManifest, emptyManifest, encodeManifest, isSuspect, type Manifest, mergeManifests } from './manifest.ts';
import { type HashFile, parseHash } from './names.ts';

const predecessor = (runMs: number, revision: number, sinceRunMs: number) => ({
  predecessors: [{ timeline: 'a', runMs, revision, sinceRunMs, pausedMs: 0 }],
});
const entry = (runMs: number, ...members: string[]) => ({
  snapshots: [{ name: 'a', high: 1, bytes: 1, runMs, members }],
});

test('two manifests merge to the same result in both orders', () => {
  const winnersAndLosers: readonly (readonly [string, Partial<Manifest>, Partial<Manifest>])[] = [
    ['an instance and encryption', { instance: 'a', isEncrypted: true }, {}],
    ['the predecessor with the later run time', predecessor(2, 1, 1), predecessor(1, 2, 2)],
    ['the predecessor with the higher revision', predecessor(1, 2, 1), predecessor(1, 1, 2)],
    ['the predecessor with the higher sinceRunMs', predecessor(1, 1, 2), predecessor(1, 1, 1)],
    ['the snapshot with more members', entry(2, '1'), entry(1)],
    ['the snapshot with the earlier run time', entry(1), entry(2)],
    ['keptFrom with the higher revision', { keptFrom: { high: 2, runMs: 1 } }, { keptFrom: { high: 1, runMs: 2 } }],
    ['keptFrom with the later run time', { keptFrom: { high: 1, runMs: 2 } }, { keptFrom: { high: 1, runMs: 1 } }],
    ['the later CORRUPT alarm', { corrupt: [{ member: '1', runMs: 2 }] }, { corrupt: [{ member: '1', runMs: 1 }] }],
    ['the earlier divergence', { diverged: [{ job: 'a', after: 1 }] }, { diverged: [{ job: 'a', after: 2 }] }],
    [
      'the users with the higher revision',
      { users: [{ id: 'a', until: mark(2, 1) }] },
      { users: [{ id: 'a', until: mark(1, 2), end: 'changed' }] },
    ],
    [
      'the users with the later time',
      { users: [{ id: 'a', until: mark(1, 2) }] },
      { users: [{ id: 'a', until: mark(1, 1), end: 'denied' }] },
    ],
    [
      'changed users rather than denied access',
      { users: [{ id: 'a', until: mark(1), end: 'changed' }] },
      { users: [{ id: 'a', until: mark(1), end: 'denied' }] },
    ],
  ];
  for (const [name, winner, loser] of winnersAndLosers) {
    const expected = { ...emptyManifest, instance: undefined, ...winner };
    assert.deepEqual(mergeManifests({ ...emptyManifest, ...winner }, loser), expected, name);
    assert.deepEqual(mergeManifests({ ...emptyManifest, ...loser }, winner), expected, name);
  }
});

test('a manifest is read only with its checksum and a known version', () => {
  const content = { ...emptyManifest, instance: 'abc' };
  const text = latin1FromBytes(encodeManifest(content));
  const decode = (changed: string) => decodeManifest('file', latin1ToBytes(changed));
  assert.deepEqual(decode(text), content);
  for (const changed of [text.replace('abc', 'abd'), text.slice(0, -5), 'null', '{"version":1,"checksum":0}'])
    assert.throws(() => decode(changed), { code: 'backup/damaged', data: 'file' });
  assert.throws(() => decode(text.replace('"version":1', '"version":2')), { code: 'backup/version' });
});

test('an alarm makes the earlier files of its member suspect, and those of unknown members', () => {
  const after = (member: string) => ({
    ...emptyManifest,
    corrupt: [
      { member: '9', runMs: 1 },
      { member, runMs: 5 },
    ],
  });
  assert.ok(isSuspect(after('1'), ['2', '1'], 5) && isSuspect(after('1'), [], 5) && isSuspect(after('0'), ['2'], 5));
  assert.ok(!isSuspect(after('1'), ['1'], 6) && !isSuspect(after('1'), ['2'], 5));
});

test('a hash is trusted unless its member was corrupt or its job has diverged before it', async (t) => {
  const setup = new BackupSetup(t);
  const file = parseHash(hash(5)) as HashFile;
  const trusts = (change: Partial<Manifest>) => isTrustedHash(setup.openStore(), { ...emptyManifest, ...change }, file);
  const alarm = (member: string) => ({ corrupt: [{ member, runMs: 7 }] });
  const rival = (job: string, after: number) => ({
    diverged: [
      { job: 'x', after: 0 },
      { job, after },
    ],
  });
  assert.deepEqual([await trusts({}), await trusts(alarm('2'))], [true, false]);
  setup.files.set(file.name, encodeHash({ ...file, members: ['1'], job: jobs.first, runMs: 7 }));
  for (const change of [alarm('2'), rival(jobs.first, 5), rival(jobs.second, 4)]) assert.ok(await trusts(change));
  for (const change of [alarm('1'), rival(jobs.first, 4), { ...alarm('1'), diverged: [{ job: 'x', after: 0 }] }])
    assert.ok(!(await trusts(change)));
});
