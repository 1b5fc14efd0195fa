import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { MemoryDisk, nextTurn, SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { type Message, MessageType } from '@quorate/raft';
import type { PeerVersion } from '@quorate/rafthttp';
import { noPeers } from '@quorate/replica/core';
import { MetricsRegistry } from '@quorate/telemetry';
import type { TokenProvider } from '../auth/token-provider.ts';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import type { PeerNetwork } from '../replica/peer-network.ts';
import { noPeerClient } from '../replica/peer-network.ts';
import { RequestField } from '../replica/proposals.ts';
import { etcdVersion } from '../version.ts';
import { memberDeps } from './member-deps.ts';

const clock = new NodeClock();

export interface LocalMember {
  readonly name: string;
  disk: MemoryDisk;
  member: Member;
}

/**
 * Members in one process, with disks in memory and a network that delivers messages and snapshots directly. Messages
 * from and to a disconnected member are lost.
 */
export class LocalCluster {
  readonly names: string[];
  readonly locals: LocalMember[] = [];
  readonly disconnected = new Set<bigint>();
  /** The fatal errors of the members. */
  readonly errors: unknown[] = [];
  snapshotsSent = 0;
  /** The metrics of each member, by its name. */
  readonly metrics = new Map<string, MetricsRegistry>();
  /** Each operation of the disk of a first member waits for the result. */
  settle: (name: string) => Promise<void> | undefined = () => undefined;
  /** The version that every member seems to have to the other members. Set it before the start. */
  peerVersion: Omit<PeerVersion, 'cluster'> = { server: etcdVersion, isQuorate: true };
  logger = silentLogger;
  /** Creates the token provider at each start of a member. By default the members use simple tokens. */
  makeTokens: (() => TokenProvider) | undefined;
  /** Changes the message of a snapshot on its way. */
  editSnapshot = (message: Message): Message => message;
  private readonly flags: readonly string[];

  constructor(names: readonly string[], flags: readonly string[] = []) {
    this.names = [...names];
    this.flags = flags;
  }

  get members(): Member[] {
    return this.locals.map(({ member }) => member);
  }

  /** Starts all members. Resolves when all serve. */
  async start(): Promise<void> {
    for (const name of this.names) {
      const disk = new MemoryDisk({ settle: () => this.settle(name) });
      this.locals.push({ name, disk, member: await this.open(name, disk) });
    }
    await Promise.all(this.members.map((member) => member.start()));
  }

  /** The peer URL with which the next member must be added before it joins. */
  get nextUrl(): string {
    return this.urlOf(this.names.length);
  }

  /** Starts another member, which has been added with {@link nextUrl}. Resolves when it serves. */
  async join(name: string): Promise<Member> {
    const disk = new MemoryDisk();
    this.names.push(name);
    const member = await this.open(name, disk, ['--initial-cluster-state=existing']);
    this.locals.push({ name, disk, member });
    await member.start();
    return member;
  }

  /** Restarts a stopped member from its disk. */
  async restart(local: LocalMember): Promise<void> {
    local.member = await this.open(local.name, local.disk);
    await local.member.start();
  }

  /** Restarts a stopped member with an empty disk. It does not wait until the member serves. */
  async wipe(local: LocalMember): Promise<void> {
    local.disk = new MemoryDisk();
    local.member = await this.open(local.name, local.disk, ['--initial-cluster-state=existing']);
    local.member.start().catch(() => {});
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }

  leader(): Member | undefined {
    return this.members.find((member) => member.isLeader() && !this.disconnected.has(member.memberId));
  }

  /** Returns a member that does not lead, with its disk. */
  follower(): LocalMember {
    return this.locals.find(({ member }) => !member.isLeader()) ?? assert.fail('the cluster has no follower');
  }

  private urlOf(place: number): string {
    return `http://localhost:${12_000 + place}`;
  }

  private open(name: string, disk: MemoryDisk, flags: readonly string[] = []): Promise<Member> {
    const urlOf = (one: string) => this.urlOf(this.names.indexOf(one));
    const config = makeConfig(
      parseArguments([
        `--name=${name}`,
        `--initial-cluster=${this.names.map((one) => `${one}=${urlOf(one)}`).join(',')}`,
        `--initial-advertise-peer-urls=${urlOf(name)}`,
        '--heartbeat-interval=10',
        '--election-timeout=100',
        ...this.flags,
        ...flags,
      ]),
    );
    const random = new SeededRandom(this.names.indexOf(name) + 1);
    const metrics = new MetricsRegistry();
    this.metrics.set(name, metrics);
    return Member.open(
      {
        ...memberDeps(disk, random),
        ...(this.makeTokens === undefined ? {} : { tokens: this.makeTokens() }),
        logger: this.logger,
        metrics,
        connect: (source) => this.networkOf(source.memberId),
        peerClient: {
          ...noPeerClient,
          version: async () => ({ ...this.peerVersion, cluster: this.members[0]?.cluster.version }),
          members: async () => {
            const [first] = this.members as [Member];
            return { clusterId: first.clusterId, members: first.cluster.members };
          },
        },
        onFatal: (error) => this.errors.push(error),
      },
      config,
    );
  }

  private networkOf(sender: bigint): PeerNetwork {
    return {
      ...noPeers,
      send: (messages) => {
        for (const message of messages) clock.defer(() => this.deliver(sender, message));
      },
      activeSince: () => 0,
    };
  }

  private memberById(id: bigint): Member | undefined {
    return this.members.find((member) => member.memberId === id);
  }

  private deliver(sender: bigint, message: Message): void {
    const isLost = this.disconnected.has(sender) || this.disconnected.has(message.to);
    if (message.type === MessageType.MsgSnap) void this.deliverSnapshot(sender, message, isLost);
    else if (!isLost) this.memberById(message.to)?.peerRequestHandler.receive(message);
  }

  private async deliverSnapshot(sender: bigint, message: Message, isLost: boolean): Promise<void> {
    const from = this.memberById(sender)?.peerRequestHandler;
    try {
      if (isLost || from === undefined) throw new Error('the member is disconnected');
      const outgoing = await from.openSnapshot(message);
      try {
        await this.memberById(message.to)?.peerRequestHandler.receiveSnapshot(
          this.editSnapshot(outgoing.message),
          outgoing.chunks(),
        );
      } finally {
        outgoing.close();
      }
      this.snapshotsSent++;
      from.reportSnapshot(message.to, 'finished');
    } catch {
      from?.reportSnapshot(message.to, 'failed');
    }
  }
}

/** With these flags, a follower needs a snapshot after it has missed a few hundred entries. */
export const frequentSnapshots = ['--snapshot-count=100', '--snapshot-catchup-entries=20'];

/** Starts a cluster that stops when the test ends. */
export async function startCluster(t: TestContext, names: readonly string[], flags: readonly string[] = []) {
  const cluster = new LocalCluster(names, flags);
  t.after(() => cluster.stop());
  await cluster.start();
  return { cluster, leader: cluster.leader() as Member };
}

/** Writes the keys `k0` to `k99` in each round. The value is the number of the round. */
export async function putRounds(member: Member, rounds: number): Promise<void> {
  for (let i = 0; i < rounds; i++)
    await Promise.all(Array.from({ length: 100 }, (_, k) => put(member, `k${k}`, `${i}`)));
}

/** Writes a key. Resolves with the revision. */
export function put(member: Member, key: string, value: string): Promise<number> {
  const request = etcdserverpb.PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(value) });
  return new Promise((resolve, reject) => {
    member.proposals.propose(RequestField.put, etcdserverpb.PutRequest.encode(request), {
      applied: (result) => resolve(result.revision),
      failed: (symbol) => reject(new Error(symbol)),
    });
  });
}

/** Reads a key linearizably. */
export async function read(member: Member, key: string): Promise<string | undefined> {
  await member.checkRead(false);
  const record = member.store.get(utf8ToBytes(key));
  if (record === undefined) return undefined;
  const encoded = etcdserverpb.RangeResponseRaw.encode(etcdserverpb.RangeResponseRaw.create({ kvs: [record] }));
  return utf8FromBytes(etcdserverpb.RangeResponse.decode(encoded).kvs[0]?.value ?? new Uint8Array(0));
}

/** Checks the condition in each turn of the event loop until it is true or the test times out. */
export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await nextTurn(clock);
}
