import assert from 'node:assert/strict';
import { etcdserverpb, mvccpb } from '@quorate/api';
import {
  CodedError,
  type DiskFile,
  type Logger,
  latin1FromBytes,
  MemoryDisk,
  type OpenOptions,
  SeededRandom,
  silentLogger,
  utf8FromBytes,
  utf8ToBytes,
} from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Database, type WriteTransaction } from '@quorate/bbolt';
import { describeFindings, planRecovery } from '@quorate/recovery';
import { ConfChangeKind, encodeMember } from '@quorate/state-machine';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import { MemberRecovery, type MemberRecoveryOptions } from '../recovery/member-recovery.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { RequestField } from '../replica/proposals.ts';
import { put, read } from './local-cluster.ts';
import { memberDeps } from './member-deps.ts';

const ownFlags = ['--name=m1', '--data-dir=/data', '--heartbeat-interval=1', '--election-timeout=10'];
export const clusterFlag = '--initial-cluster=m1=http://localhost:2380,m2=http://localhost:2381';
export const databasePath = '/data/member/snap/db';
export const tuning = { walShape: { segmentBytes: 32_768, preallocation: 'sparse' } } as const;
const blockBytes = 4096;

/** A disk with blocks that give an error when they are read. */
class FailingDisk extends MemoryDisk {
  unreadable: { readonly path: string; readonly positions: readonly number[] } | undefined;

  override async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(path, options);
    const { unreadable } = this;
    if (unreadable?.path !== path) return file;
    const readSync = file.readSync.bind(file);
    file.readSync = (target, position) => {
      if (unreadable.positions.some((at) => at >= position && at < position + target.length))
        throw new CodedError('io/EIO', 'input/output error');
      return readSync(target, position);
    };
    file.read = async (target, position) => file.readSync(target, position);
    return file;
  }
}

function clientOf(member: Member) {
  const propose = (field: number, request: Uint8Array) =>
    new Promise((applied, failed) => member.proposals.propose(double(field), request, { applied, failed }));
  const { CompactionRequest, DeleteRangeRequest, TxnRequest, AuthUserAddRequest, AuthUserGrantRoleRequest } =
    etcdserverpb;
  return {
    async put(pairs: readonly (readonly [string, string])[]) {
      for (const [key, value] of pairs) await put(member, key, value);
    },
    delete: (key: string) =>
      propose(
        RequestField.deleteRange,
        DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: utf8ToBytes(key) })),
      ),
    /** Puts a key unless it exists. */
    create(name: string, value: string) {
      const key = utf8ToBytes(name);
      const compare = [etcdserverpb.Compare.create({ key, version: 0 })];
      const requestPut = etcdserverpb.PutRequest.create({ key, value: utf8ToBytes(value) });
      const success = [etcdserverpb.RequestOp.create({ requestPut })];
      return propose(RequestField.txn, TxnRequest.encode(TxnRequest.create({ compare, success })));
    },
    async compact() {
      await propose(
        RequestField.compaction,
        CompactionRequest.encode(CompactionRequest.create({ revision: member.revision() })),
      );
      await member.store.whenCompacted();
    },
    async enableAuth() {
      const [user, grant] = [
        AuthUserAddRequest.create({ name: 'root', hashedPassword: 'eA==' }),
        AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }),
      ];
      await propose(RequestField.authUserAdd, AuthUserAddRequest.encode(user));
      await propose(RequestField.authUserGrantRole, AuthUserGrantRoleRequest.encode(grant));
      await propose(RequestField.authEnable, new Uint8Array(0));
    },
    /** Adds a voter which never starts. */
    addVoter() {
      const added = { id: 2n, name: '', peerUrls: ['http://localhost:2381'], clientUrls: [], isLearner: false };
      const change = { type: ConfChangeKind.addNode, nodeId: added.id, context: encodeMember(added) };
      return new Promise((applied, failed) =>
        (member.proposals as MemberReplica).proposeConfChange(change, { applied, failed }),
      );
    },
  };
}

/** A machine with one member, whose power may fail after some operations of its disk. */
export class Machine {
  operationsLeft = Number.POSITIVE_INFINITY;
  readonly disk = new FailingDisk({ onOperation: () => (this.operationsLeft-- === 0 ? 'crash' : undefined) });
  readonly flags: readonly string[];
  readonly warnings: string[] = [];

  constructor(...flags: readonly string[]) {
    this.flags = [...ownFlags, ...flags];
  }

  open(...flags: readonly string[]): Promise<Member> {
    const warn: Logger['warn'] = (message, fields) => void this.warnings.push(`${message} ${fields?.reason ?? ''}`);
    const onFatal = (error: unknown) => assert.ok(this.disk.isStopped, String(error));
    const logger: Logger = { ...silentLogger, warn, error: warn };
    const config = makeConfig(parseArguments([...this.flags, ...flags]));
    return Member.open({ ...memberDeps(this.disk), logger, onFatal }, { ...config, tuning });
  }

  /** Starts the member, makes requests, and stops it. */
  async run(work: (client: ReturnType<typeof clientOf>) => Promise<unknown>): Promise<void> {
    const member = await this.open();
    await member.start();
    await work(clientOf(member)).finally(() => member.stop());
  }

  /** Starts the member, and returns what it serves. */
  async read(...flags: readonly string[]) {
    const member = await this.open(...flags);
    await member.start();
    const { store } = member;
    const result = store.range(etcdserverpb.RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
    const pairs = (typeof result === 'string' ? assert.fail(result) : result.kvs).map((one) =>
      mvccpb.KeyValue.decode(one),
    );
    const values = Object.fromEntries(pairs.map(({ key, value }) => [utf8FromBytes(key), utf8FromBytes(value)]));
    await member.stop();
    return {
      values,
      revision: store.currentRevision,
      compacted: store.compactRevision,
      hasAuth: member.isAuthEnabled(),
    };
  }

  /** Leaves the files of a member that has a key, and has then added a voter which never starts. */
  loseMajority(): Promise<void> {
    return this.run((client) => client.put([['key', 'value']]).then(client.addVoter));
  }

  /** Returns the findings and the verdict, after it has carried out a plan. */
  async recover(
    options: MemberRecoveryOptions = {},
    changedWork: { readonly revisionBump?: number } = {},
  ): Promise<string> {
    const deps = {
      ...memberDeps(this.disk, new SeededRandom(2)),
      onFatal() {},
      probe: async () => 'refused' as const,
      withMembership: () => assert.fail('no member runs'),
    };
    const recovery = new MemberRecovery(double(deps), { ...makeConfig(parseArguments(this.flags)), tuning }, options);
    try {
      const findings = await recovery.examine();
      const verdict = planRecovery(findings);
      if (verdict.kind === 'plan')
        await recovery.carryOut(findings, { ...verdict, work: { ...verdict.work, ...changedWork } });
      const lines = verdict.kind === 'plan' ? [verdict.summary, ...verdict.losses] : [verdict.reason];
      return [...describeFindings(findings, 0), ...lines].join('\n');
    } finally {
      await recovery.close().catch(() => {});
    }
  }

  /** Returns the lines of the last report of a salvage. */
  async report(): Promise<Record<string, unknown>[]> {
    const name = (await this.disk.list('/data/member')).findLast((one) => one.endsWith('.jsonl'));
    const text = utf8FromBytes(await this.disk.readFile(`/data/member/${name}`));
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  }

  async doubtfulKeys(): Promise<Record<string, unknown>> {
    return Object.fromEntries(
      (await this.report()).filter(({ kind }) => kind === 'key').map(({ key, doubt }) => [key, doubt]),
    );
  }

  async expectKey(step = ''): Promise<void> {
    const member = await this.open(clusterFlag);
    await member.start();
    const found = [await read(member, 'key'), member.cluster.members.length];
    await member.stop();
    assert.deepEqual(found, ['value', 1], step);
  }

  /** Returns a machine with the same files. */
  async clone(): Promise<Machine> {
    const copy = new Machine(...this.flags);
    await copyTree(this.disk, copy.disk, '', '');
    return copy;
  }

  async logPath(directory = '/data/member/wal'): Promise<string> {
    return `${directory}/${(await this.disk.list(directory)).findLast((name) => name.endsWith('.wal'))}`;
  }

  async write(path: string, bytes: Uint8Array): Promise<void> {
    const file = await this.disk.open(path, { write: true, create: true });
    await file.truncate(0);
    await file.writeAndDatasync([bytes], 0).finally(() => file.close());
  }

  /** Flips a bit in each copy of a text. */
  async flip(path: string, text: string): Promise<void> {
    for (const at of await this.find(path, text)) this.disk.rot(path, at + 1, 1);
  }

  /** Zeroes each block in which a text begins. */
  async zero(path: string, text: string, isMeant = (_bytes: Uint8Array, _at: number) => true): Promise<void> {
    const bytes = await this.disk.readFile(path);
    const positions = (await this.find(path, text)).filter((at) => isMeant(bytes, at));
    for (const at of positions) bytes.fill(0, at - (at % blockBytes), at - (at % blockBytes) + blockBytes);
    await this.write(path, bytes);
  }

  /** The blocks stay unreadable until the file is set aside. */
  async makeUnreadable(path: string, text: string): Promise<void> {
    this.disk.unreadable = { path, positions: await this.find(path, text) };
    const rename = this.disk.rename.bind(this.disk);
    this.disk.rename = (from, to) => {
      if (path.startsWith(from)) this.disk.unreadable = undefined;
      return rename(from, to);
    };
  }

  /** Leaves the database as etcd writes it. */
  async dropChecksums(change: (transaction: WriteTransaction) => void = () => {}): Promise<void> {
    await this.disk.remove(`${databasePath}.checksums`);
    const database = await Database.open(memberDeps(this.disk), databasePath, { checksums: false });
    for (const name of ['one', 'two']) {
      const transaction = database.beginWrite();
      transaction.createBucket(utf8ToBytes(name));
      change(transaction);
      await transaction.commit();
    }
    await database.close();
  }

  private async find(path: string, text: string): Promise<number[]> {
    const content = latin1FromBytes(await this.disk.readFile(path));
    const positions: number[] = [];
    for (let at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) positions.push(at);
    assert.ok(positions.length > 0, `${path} has ${text}`);
    return positions;
  }
}

export async function copyTree(from: MemoryDisk, to: MemoryDisk, source: string, target: string): Promise<void> {
  await to.makeDirectory(target || '/');
  for (const name of await from.list(source || '/')) {
    const content = await from.readFile(`${source}/${name}`).catch(() => undefined);
    if (content === undefined) await copyTree(from, to, `${source}/${name}`, `${target}/${name}`);
    else {
      const file = await to.open(`${target}/${name}`, { write: true, create: true });
      await file.writeAndDatasync([content], 0).finally(() => file.close());
    }
  }
  await to.syncDirectory(target || '/');
}
