import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, silentLogger } from '@quorate/base';
import { sha1, sharedResolver } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import { RecoveryFile } from '@quorate/recovery';
import { layoutOf } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { singleMember } from '../recovery/testing/examine.ts';
import { findByRegistry, findBySrvRecords, isMemberInitialized } from './find-cluster.ts';
import { srvResolver } from './srv-resolver.ts';

const configOf = (...flags: string[]) => makeConfig(parseArguments(['--name=m1', '--data-dir=/data', ...flags]));
const platformOf = (disk: MemoryDisk) => ({
  clock: new ManualClock({ turns: 'automatic' }),
  disk,
  logger: silentLogger,
});

test('a directory has a member if it has a log, or if a recovery has begun in it', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/data/member');
  const found = [await isMemberInitialized(platformOf(disk), configOf())];
  const join = { clusterId: 7n, peerUrls: [] };
  for (const record of [
    { kind: 'joining', ...join },
    { kind: 'working', work: { kind: 'rejoin', join }, timeMs: 1, isSetAside: true },
  ] as const) {
    await new RecoveryFile(disk, layoutOf('/data')).save(record);
    found.push(await isMemberInitialized(platformOf(disk), configOf()));
  }
  assert.deepEqual(found, [false, true, true]);
});

test('only a new member looks for its cluster', async (t) => {
  t.mock.method(sharedResolver, 'services', async () => []);
  const [fresh, used] = [platformOf(new MemoryDisk()), platformOf((await singleMember()).disk)];
  const bySrv = configOf('--discovery-srv=example.invalid');
  assert.equal(await findBySrvRecords(used, bySrv), bySrv);
  await assert.rejects(findBySrvRecords(fresh, bySrv), /no such host/);
  const byRegistry = configOf('--discovery-token=t', '--discovery-endpoints=ftp://127.0.0.1:0/path');
  assert.equal(await findByRegistry(used, sha1, byRegistry), byRegistry);
  await assert.rejects(findByRegistry(fresh, sha1, byRegistry), { message: /^--discovery-endpoints/ });
});

test('SRV records are ordered by priority and then by weight, and a failed lookup has the message of Go', async (t) => {
  const record = (name: string, priority: number, weight: number) => ({ name, port: 1, priority, weight });
  t.mock.method(sharedResolver, 'services', async () => [
    record('c', 2, 9),
    record('a', 1, 5),
    record('b', 1, 4),
    record('d', 3, 1),
  ]);
  assert.equal((await srvResolver.records('name')).map(({ target }) => target).join(''), 'abcd');
  t.mock.method(sharedResolver, 'resolve', (code: string) =>
    Promise.reject(Object.assign(new Error('failed'), { code })),
  );
  await assert.rejects(srvResolver.address('ENOTFOUND.'), { message: 'lookup ENOTFOUND.: no such host' });
  await assert.rejects(srvResolver.address('ETIMEOUT'), { message: 'lookup ETIMEOUT: failed' });
});
