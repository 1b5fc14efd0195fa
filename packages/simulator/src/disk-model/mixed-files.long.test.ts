// These tests give a single member combinations of files that random faults hardly ever make.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { RpcClient } from '../clients/rpc-client.ts';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { databaseOf, removeStamps } from '../faults/corrupt-files.ts';
import { hasResolved } from '../has-resolved.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { defaultScenario } from '../scenario-file.ts';
import { newestMeta, pageBytes, usedPages } from './database-hits.ts';
import { filesOf } from './disk-faults.ts';
import { findLogHits } from './log-hits.ts';
import { databaseIn, type Files, filesEndingWith } from './verdict.ts';

class SingleMember {
  readonly cluster: SimulatedCluster;
  readonly node: SimulatedNode;
  readonly lines: string[] = [];

  constructor(flags: readonly string[]) {
    const scenario = { ...defaultScenario(1), seed: 1, members: 1, flags: [flags] };
    this.cluster = new SimulatedCluster(
      scenario,
      makeSimulationDeps((line) => this.lines.push(line)),
    );
    this.node = this.cluster.nodes[0] as SimulatedNode;
  }

  /** @returns false if the member refuses its files */
  async start(): Promise<boolean> {
    const { cluster, node } = this;
    cluster.startNode(node);
    while (node.isAlive && !node.isServing) await cluster.scheduler.delay(10);
    return node.isServing;
  }

  async put(value: string, count: number): Promise<void> {
    const request = etcdserverpb.PutRequest.create({ key: latin1ToBytes('key'), value: latin1ToBytes(value) });
    const rpc = new RpcClient('client', this.cluster.network);
    for (let i = 0; i < count; i++) await rpc.call(this.node, services.KV.methods.Put, request, { timeoutMs: 5_000 });
  }

  /** Starts the member, writes a key several times, commits the database, and kills the member. */
  async write(value: string, count: number): Promise<Files> {
    const { cluster, node } = this;
    assert.ok(await this.start());
    await this.put(value, count);
    await node.member?.store.backend.commit();
    cluster.stopNode(node);
    node.recover('process');
    return filesOf(node);
  }

  /** Replaces the content of the files whose paths end with a text. */
  async putBack(files: Files, suffix: string): Promise<void> {
    for (const [path, { stored }] of [...files].filter(([each]) => each.endsWith(suffix))) {
      const file = await this.node.disk.disk.open(path, { write: true, create: true });
      await file.truncate(0);
      await file.writeAndDatasync([stored], 0);
      await file.close();
    }
  }

  damageRootPage(): void {
    const [id = 0] = usedPages(databaseIn(filesOf(this.node)).stored);
    this.node.disk.disk.rot(databaseOf(this.node), id * pageBytes + 100, 3);
  }

  get value(): string {
    return latin1FromBytes(this.node.member?.store.get(latin1ToBytes('key')) ?? new Uint8Array(0));
  }
}

function memberTest(name: string, flags: readonly string[], run: (member: SingleMember) => Promise<void>): void {
  test(name, async () => {
    const member = new SingleMember(flags);
    const result = run(member);
    assert.ok(await member.cluster.scheduler.run(hasResolved(result.catch(() => undefined)), 60_000));
    await result;
  });
}

const snapshots = ['--snapshot-count=8'];

memberTest('a member does not heal a database that another log has written', snapshots, async (member) => {
  const other = await member.write('other', 10);
  member.node.wipe();
  await member.write('own', 30);
  for (const suffix of ['/db', '/db.checksums']) await member.putBack(other, suffix);
  member.damageRootPage();
  assert.equal(await member.start(), false);
});

memberTest(
  'a member rebuilds an old database without a stamp only if its log has the last record',
  snapshots,
  async (member) => {
    const other = await member.write('other', 10);
    member.node.wipe();
    const older = await member.write('own', 10);
    await member.write('new', 20);
    for (const files of [other, older]) {
      await member.putBack(files, '/db');
      removeStamps(member.node);
      await member.node.disk.disk.removeAll(`${databaseOf(member.node)}.checksums`);
      assert.equal(await member.start(), files === older);
      if (files === older) break;
      member.cluster.stopNode(member.node);
      member.node.recover('process');
    }
    assert.match(member.value, /new$/);
  },
);

memberTest('a commit of another program with the same numbers is no damage', [], async (member) => {
  const text = latin1FromBytes(databaseIn(await member.write('own value', 1)).stored);
  removeStamps(member.node);
  for (const { index } of text.matchAll(/own value/g))
    member.node.disk.disk.damage(databaseOf(member.node), index, latin1ToBytes('its'));
  assert.ok(await member.start());
  assert.match(member.value, /its value$/);
});

memberTest('a member refuses a short log if only the checksum file shows later entries', [], async (member) => {
  const older = await member.write('old', 3);
  await member.write('new', 3);
  for (const suffix of ['/db', '.wal']) await member.putBack(older, suffix);
  assert.equal(await member.start(), false);
});

memberTest('a member with a short log does not go back to an older checkpoint', [], async (member) => {
  const older = await member.write('old', 3);
  await member.write('new', 3);
  await member.putBack(older, '.wal');
  member.damageRootPage();
  assert.equal(await member.start(), false);
});

memberTest('a member does not take zeros before later writes for the end of its log', [], async (member) => {
  const older = await member.write('old', 3);
  const [path = '', file] = [...(await member.write('new', 9))].find(([each]) => each.endsWith('.wal')) ?? [];
  for (const suffix of ['/db', '/db.checksums']) await member.putBack(older, suffix);
  const position = latin1FromBytes(file?.stored ?? new Uint8Array(0)).indexOf('new');
  member.node.disk.disk.damage(path, position - 100, new Uint8Array(200));
  assert.equal(await member.start(), false);
});

memberTest('a healing leaves the entries after the commit index to raft', [], async (member) => {
  const { state, lastIndex } = findLogHits(filesEndingWith(await member.write('value', 3), '.wal')).written;
  assert.ok(state !== undefined && state.commit < lastIndex);
  member.damageRootPage();
  assert.ok(await member.start());
  assert.ok(member.lines.some((line) => line.includes(`"to-index":${state.commit},`)));
});

memberTest(
  'a member heals its database and its log after a crash at any rename or sync of a directory',
  snapshots,
  async (member) => {
    const { node, cluster } = member;
    for (const [operation, mode] of [
      ['rename', 'process'],
      ['sync-directory', 'synced'],
    ] as const) {
      for (let skip = 0, hasCrashed = true; hasCrashed; skip++) {
        node.wipe();
        const [segment = ''] = [...(await member.write('value', 12)).keys()].filter((path) => path.endsWith('.wal'));
        for (const position of [16, pageBytes + 16]) node.disk.disk.rot(databaseOf(node), position, 1);
        node.disk.disk.rot(segment, 120, 1);
        node.disk.plannedFaults.push({ operation, skip, fault: 'crash' });
        hasCrashed = !(await member.start());
        assert.equal(node.failureCode, undefined);
        node.disk.plannedFaults.length = 0;
        cluster.stopNode(node);
        node.recover(mode);
        assert.ok(await member.start(), `after a crash at ${operation} ${skip}`);
        assert.equal(node.member?.revision(), 13);
        cluster.stopNode(node);
      }
    }
  },
);

memberTest(
  'the scrubber saves entries that only the memory has',
  ['--scrub-interval=1s', '--backend-batch-interval=1h'],
  async (member) => {
    const { node, cluster } = member;
    assert.ok(await member.start());
    await member.put('value', 3);
    const [path = '', file] = [...filesOf(node)].find(([each]) => each.endsWith('.wal')) ?? [];
    node.disk.disk.rot(path, latin1FromBytes(file?.stored ?? new Uint8Array(0)).indexOf('value'), 1);
    await cluster.scheduler.delay(2_000);
    cluster.stopNode(node);
    node.recover('synced');
    assert.ok(await member.start());
    assert.equal(node.member?.revision(), 4);
  },
);

memberTest('the checksum file has a commit before the meta page has it', [], async (member) => {
  Object.assign(member.node.disk, { slowPathSuffix: '.checksums', slowdown: 1_000 });
  await member.write('value', 1);
  member.node.recover('synced');
  const files = filesOf(member.node);
  const meta = latin1FromBytes(newestMeta(databaseIn(files).stored)?.subarray(16) ?? Uint8Array.of(0xff));
  assert.ok(filesEndingWith(files, '.checksums').some(({ stored }) => latin1FromBytes(stored).includes(meta)));
});

memberTest(
  'a power loss after a kill and a healing leaves the log that the healing has replayed',
  [],
  async (member) => {
    const { node, cluster, lines } = member;
    await member.write('old', 3);
    node.disk.disk.ignoredSyncs = '/wal';
    await member.write('new', 3);
    node.disk.disk.ignoredSyncs = undefined;
    member.damageRootPage();
    const isHealed = () => lines.some((line) => line.includes('healed the database'));
    node.disk.plannedFaults.push(
      ...Array.from(
        { length: 1_000 },
        () => ({ operation: 'any', skip: 0, fault: 'crash', beforeFault: isHealed }) as const,
      ),
    );
    assert.equal(await member.start(), false);
    assert.ok(isHealed());
    node.disk.plannedFaults.length = 0;
    cluster.stopNode(node);
    node.recover('synced');
    assert.ok(await member.start());
  },
);
