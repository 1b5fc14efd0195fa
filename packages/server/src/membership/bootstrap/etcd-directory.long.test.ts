import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeDisk, NodeRandom } from '@quorate/base/node';
import {
  type ClientVersion,
  commandOf,
  freePort,
  launch,
  prepareServer,
  referenceOf,
  scratchDir,
  serverProgram,
  skipWithout,
  toolProgram,
} from '@quorate/harness';
import { BucketId, openBackend } from '@quorate/storage';
import { type MemberConfig, makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { Member } from '../../member/member.ts';
import { put, read, until } from '../../testing/local-cluster.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import { openMemberStorage } from './open-storage.ts';

/** Tests that Quorate opens the data directories of real etcd members, and that etcd opens them again afterwards. */
const with34 = { skip: skipWithout(serverProgram('etcd34'), toolProgram('etcdctl', '3.4')), timeout: 60_000 };
const programs37 = [serverProgram('etcd37'), toolProgram('etcdctl', '3.7'), toolProgram('etcdutl', '3.7')];
const with37 = { skip: skipWithout(...programs37), timeout: 60_000 };
const root = scratchDir('directories');

type Etcd = Awaited<ReturnType<typeof startEtcd>>;

async function startEtcd(version: ClientVersion, dataDir: string, knownPeerUrl?: string) {
  const peerUrl = knownPeerUrl ?? (await newPeerUrl());
  const server = await launch(
    await prepareServer(referenceOf(version), {
      dataDir,
      peerPort: Number(new URL(peerUrl).port),
      bootstrapArgs: ['--name=a', `--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=a=${peerUrl}`],
      extraArgs: ['--snapshot-count=20'],
    }),
  );
  const options = { encoding: 'utf8', env: { ...process.env, ETCDCTL_API: '3' }, stdio: 'pipe' } as const;
  const control = (...args: string[]): string =>
    execFileSync(commandOf(toolProgram('etcdctl', version)), ['--endpoints', server.clientUrl, ...args], options);
  return Object.assign(server, { peerUrl, control });
}

const newPeerUrl = async () => `http://127.0.0.1:${await freePort()}`;

const depsOf = () => memberDeps(new NodeDisk(), new NodeRandom());

function configOf(directory: string, ...flags: string[]): MemberConfig {
  const own = ['--name=a', `--data-dir=${directory}`, '--snapshot-count=20', '--heartbeat-interval=10'];
  return makeConfig(parseArguments([...own, '--election-timeout=100', ...flags]));
}

/** Runs a Quorate member without a network on the directory until `use` is done. */
async function withQuorate(directory: string, use: (member: Member) => Promise<void>, flags: string[] = []) {
  const member = await Member.open(depsOf(), configOf(directory, ...flags));
  try {
    await member.start();
    await use(member);
  } finally {
    await member.stop();
  }
}

/** Returns the snapshot index and the number of voters, learners and members that a start reads from the directory. */
async function startOf(directory: string) {
  const storage = await openMemberStorage(depsOf(), configOf(directory));
  for (const file of [storage.wal, storage.backend, storage.directory]) await file.close();
  const { confState, cluster, snapshot } = storage;
  const { voters, learners } = confState;
  return { index: snapshot.index, voters: voters.length, learners: learners.length, members: cluster.members.length };
}

async function fill(etcd: Etcd, count: number, value: string): Promise<void> {
  for (let i = 0; i < count; i++) await etcd.put(`k${i}`, value);
}

/**
 * Adds a learner, and another one that is rejected when it is applied. The key after them makes sure that the database
 * contains both entries.
 */
function addLearners(etcd: Etcd): void {
  etcd.control('member', 'add', 'b', '--learner', '--peer-urls=http://127.0.0.1:1');
  const add = () => etcd.control('member', 'add', 'c', '--learner', '--peer-urls=http://127.0.0.1:2');
  assert.throws(add, /too many learner/);
  etcd.control('put', 'behind', 'them');
}

const peerUrlsOf = (member: Member) => member.cluster.members.map((each) => each.peerUrls);

/** The name and the learner flag of each member, as etcdctl lists them. */
const membersOf = (etcd: Etcd): string[] =>
  etcd
    .control('member', 'list')
    .trim()
    .split('\n')
    .map((line) => line.split(', ').slice(1).join(' '));

/** Lets etcd write a directory whose last snapshot has one voter and one learner. */
async function writeWithLearners(version: '3.4' | '3.7', directory: string): Promise<Etcd> {
  const etcd = await startEtcd(version, directory);
  await fill(etcd, 30, 'theirs');
  addLearners(etcd);
  await etcd.stop();
  const start = await startOf(directory);
  assert.ok(start.index > 20);
  assert.deepEqual(start, { index: start.index, voters: 1, learners: 1, members: 2 });
  return etcd;
}

test(
  'a directory of 3.4 with snapshots, a learner and a rejected learner opens here, and again in 3.4',
  with34,
  async () => {
    const directory = join(root, 'learner');
    const etcd = await writeWithLearners('3.4', directory);
    for (let run = 0; run < 3; run++) {
      await withQuorate(directory, async (member) => {
        assert.deepEqual(member.cluster.members.map((each) => [each.name, each.isLearner]).sort(), [
          ['', true],
          ['a', false],
        ]);
        assert.equal(member.cluster.version, '3.4.0');
        assert.equal(await read(member, 'k29'), run === 0 ? 'theirs' : `ours ${run - 1}`);
        for (let i = 0; i < 30; i++) await put(member, `k${i}`, `ours ${run}`);
        // The learner does not respond, so the cluster version stays, and writes have the format of 3.4.
        assert.equal(member.storageVersion(), '3.5.0');
      });
    }
    const again = await startEtcd('3.4', directory, etcd.peerUrl);
    assert.equal(again.control('get', 'k29', '--print-value-only').trim(), 'ours 2');
    assert.equal(membersOf(again).length, 2);
    again.control('put', 'last', '1');
    await again.stop();
  },
);

test('the members of a 3.4 directory without snapshots are read from the log alone', with34, async () => {
  const directory = join(root, 'log');
  const etcd = await startEtcd('3.4', directory);
  addLearners(etcd);
  await etcd.stop();
  const expected = { index: 0, voters: 1, learners: 1, members: 2 };
  assert.deepEqual(await startOf(directory), expected);
  // The member list in the database is ignored, as in 3.4.
  const path = join(directory, 'member/snap/db');
  const backend = await openBackend(depsOf(), path, { onFatal: (error) => assert.fail(String(error)) });
  backend.range(BucketId.members, new Uint8Array(1), undefined, 9, (key) => {
    backend.delete(BucketId.members, key.slice());
    return false;
  });
  await backend.close();
  assert.deepEqual(await startOf(directory), expected);
  await withQuorate(directory, async (member) => assert.equal(await read(member, 'behind'), 'them'));
  assert.deepEqual(await startOf(directory), expected);
});

test(
  'a directory of a single 3.4 member without snapshots opens, and the cluster version is raised',
  with34,
  async () => {
    const directory = join(root, 'alone');
    const etcd = await startEtcd('3.4', directory);
    await fill(etcd, 3, 'theirs');
    await etcd.stop();
    await withQuorate(directory, async (member) => {
      assert.equal(await read(member, 'k2'), 'theirs');
      await until(() => member.cluster.version === '3.7.0');
      assert.equal(member.storageVersion(), '3.7.0');
    });
    await withQuorate(directory, async (member) => assert.equal(member.cluster.members.length, 1));
  },
);

test('a directory of a 3.4 member that crashed before its first write opens', with34, async () => {
  const directory = join(root, 'empty');
  const etcd = await startEtcd('3.4', directory);
  await etcd.kill();
  await withQuorate(directory, async (member) => {
    assert.equal(member.cluster.members[0]?.name, 'a');
    await put(member, 'k', 'ours');
  });
});

test('a 3.4 directory that starts with --force-new-cluster has a single member', with34, async () => {
  const directory = join(root, 'forced');
  const etcd = await startEtcd('3.4', directory);
  await fill(etcd, 30, 'theirs');
  etcd.control('member', 'add', 'b', '--peer-urls=http://127.0.0.1:1');
  // The cluster has no quorum any more.
  await etcd.kill();
  const checkAlone = async (member: Member) => {
    const names = member.cluster.members.map((each) => each.name);
    assert.deepEqual([names, member.cluster.removedIds.length], [['a'], 1]);
    await put(member, 'k', 'ours');
  };
  await withQuorate(directory, checkAlone, ['--force-new-cluster']);
  await withQuorate(directory, async (member) => {
    assert.equal(member.cluster.members.length, 1);
    assert.equal(await read(member, 'k'), 'ours');
  });
});

test('a directory that etcdctl 3.4 restored starts', with34, async () => {
  const directory = join(root, 'backup-34');
  const etcd = await startEtcd('3.4', directory);
  await fill(etcd, 30, 'theirs');
  etcd.control('snapshot', 'save', join(root, 'old.snapshot'));
  const restored = join(root, 'restored-34');
  const url = await newPeerUrl();
  const where = ['--data-dir', restored, '--name', 'a', '--initial-cluster', `a=${url}`];
  etcd.control('snapshot', 'restore', join(root, 'old.snapshot'), ...where, '--initial-advertise-peer-urls', url);
  await etcd.stop();
  await withQuorate(restored, async (member) => {
    assert.deepEqual(peerUrlsOf(member), [[url]]);
    assert.equal(await read(member, 'k29'), 'theirs');
  });
  await withQuorate(restored, async (member) => assert.equal(member.cluster.members.length, 1));
});

test(
  'a directory of 3.7 with snapshots, a learner and a rejected learner opens here, and again in 3.7',
  with37,
  async () => {
    const directory = join(root, 'newest');
    const etcd = await writeWithLearners('3.7', directory);
    for (let run = 0; run < 2; run++) {
      await withQuorate(directory, async (member) => {
        assert.equal(await read(member, 'k29'), run === 0 ? 'theirs' : 'ours 0');
        assert.equal(member.cluster.members.length, 2);
        assert.deepEqual([member.cluster.version, member.storageVersion()], ['3.7.0', '3.7.0']);
        for (let i = 0; i < 30; i++) await put(member, `k${i}`, `ours ${run}`);
      });
    }
    const again = await startEtcd('3.7', directory, etcd.peerUrl);
    assert.equal(again.control('get', 'k29', '--print-value-only').trim(), 'ours 1');
    assert.equal(membersOf(again).length, 2);
    await again.stop();
  },
);

test('a directory that etcdutl 3.7 restored starts, with its new members only', with37, async () => {
  const directory = join(root, 'backup-37');
  const etcd = await startEtcd('3.7', directory);
  etcd.control('member', 'add', 'b', '--learner', '--peer-urls=http://127.0.0.1:1');
  await fill(etcd, 30, 'theirs');
  etcd.control('snapshot', 'save', join(root, 'new.snapshot'));
  await etcd.stop();
  const restored = join(root, 'restored-37');
  const url = await newPeerUrl();
  const where = ['--data-dir', restored, '--name', 'a', '--initial-cluster', `a=${url}`];
  const restore = ['snapshot', 'restore', join(root, 'new.snapshot'), ...where, '--initial-advertise-peer-urls', url];
  execFileSync(commandOf(toolProgram('etcdutl', '3.7')), restore, { stdio: 'pipe' });
  for (let run = 0; run < 2; run++) {
    await withQuorate(restored, async (member) => {
      assert.deepEqual(peerUrlsOf(member), [[url]]);
      assert.equal(await read(member, 'k29'), 'theirs');
      await put(member, 'k', 'ours');
    });
  }
  const again = await startEtcd('3.7', restored, url);
  assert.equal(again.control('get', 'k', '--print-value-only').trim(), 'ours');
  await again.stop();
});
