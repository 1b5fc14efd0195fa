import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { authpb, type etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { CodedError, hasCode, MemoryDisk, SeededRandom, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { type Message, MessageType } from '@quorate/raft';
import type { PeerClient, PeerLeaseResult, PeerVersion, WaitingPeerSource } from '@quorate/rafthttp';
import { noPeers } from '@quorate/replica/core';
import { MetricsRegistry } from '@quorate/telemetry';
import { SimpleTokens } from '../../auth/simple-tokens.ts';
import { makeConfig } from '../../config/config.ts';
import type { MemberTuning } from '../../config/member-tuning.ts';
import { parseArguments } from '../../config/parse.ts';
import type { MemberDeps } from '../../contracts/member-deps.ts';
import {
  type CallSettings,
  recordingLogger,
  type ScriptedCall,
  ScriptedServer,
} from '../../services/testing/scripted-call.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import { etcdVersion } from '../../version.ts';
import type { Member } from '../member.ts';
import { openPilotedMember, type PilotedMemberDeps } from '../open-piloted-member.ts';

export interface TimedSettings {
  readonly size?: number;
  readonly flags?: readonly string[];
  readonly deps?: Partial<MemberDeps>;
  readonly tuning?: MemberTuning;
  /** The members take each other for this release of etcd. */
  readonly release?: string;
}

/** A wait for a condition fails after this simulated time. */
const waitMsMax = 60_000;

export const peerUrlOf = (place: number): string => `http://localhost:${12_000 + place}`;

/** A member of a {@link TimedCluster}, with its disk and its client port. */
export class TimedMember {
  readonly place: number;
  url: string;
  readonly disk = new MemoryDisk({ settle: (_, path) => this.diskWait(path) });
  readonly logger = recordingLogger();
  readonly failures: unknown[] = [];
  /** Each operation of the disk waits for the result. */
  diskWait: (path: string) => Promise<void> | undefined = () => undefined;
  /** The member neither sends nor receives anything. */
  isCutOff = false;
  isRunning = false;
  /** Answers the other members until the member is open. */
  waiting: WaitingPeerSource | undefined;
  member!: Member;
  server!: ScriptedServer;
  metrics!: MetricsRegistry;
  private readonly cluster: TimedCluster;

  constructor(cluster: TimedCluster, place: number) {
    this.cluster = cluster;
    this.place = place;
    this.url = peerUrlOf(place);
  }

  get id(): bigint {
    return this.member.memberId;
  }

  /** Registers the services on a new server. */
  serve(): void {
    this.server = new ScriptedServer(this.cluster.clock);
    this.member.serveOn(this.server.grpc);
  }

  /** Makes a call, and lets the time pass until the call has ended. */
  async finish<Q, A>(method: Method<Q, A>, request: Init<Q> | Uint8Array, settings?: CallSettings) {
    const call: ScriptedCall<Q, A> = this.server.open(method, request, settings);
    await this.cluster.until(() => call.status !== 'open');
    return call;
  }

  /** Returns the response of a call that must succeed. */
  async call<Q, A>(method: Method<Q, A>, request: Init<Q>, settings?: CallSettings): Promise<A> {
    const call = await this.finish(method, request, settings);
    assert.equal(call.status, 'OK', method.path);
    return call.response;
  }

  async statusOf<Q, A>(method: Method<Q, A>, request: Init<Q> | Uint8Array, settings?: CallSettings): Promise<string> {
    return (await this.finish(method, request, settings)).status;
  }

  put(key: string, value = '', lease = 0n): Promise<etcdserverpb.PutResponse> {
    return this.call(services.KV.methods.Put, { key: utf8ToBytes(key), value: utf8ToBytes(value), lease });
  }

  has(key: string): boolean {
    return this.member.store.get(utf8ToBytes(key)) !== undefined;
  }

  /** Enables authentication. The user al may read and write the keys from a to c, and only read those up to e. */
  async enableAuth(): Promise<{ readonly root: CallSettings; readonly al: CallSettings }> {
    const { UserAdd, RoleAdd, UserGrantRole, RoleGrantPermission, AuthEnable, Authenticate } = services.Auth.methods;
    for (const name of ['root', 'al']) {
      await this.call(UserAdd, { name, password: 'p' });
      await this.call(RoleAdd, { name });
      await this.call(UserGrantRole, { user: name, role: name });
    }
    const { READ, READWRITE } = authpb.PermissionType;
    for (const [permType, key, end] of [
      [READWRITE, 'a', 'c'],
      [READ, 'c', 'e'],
    ] as const) {
      const perm = { permType, key: utf8ToBytes(key), rangeEnd: utf8ToBytes(end) };
      await this.call(RoleGrantPermission, { name: 'al', perm });
    }
    await this.call(AuthEnable, {});
    const logIn = async (name: string) => ({
      metadata: { token: (await this.call(Authenticate, { name, password: 'p' })).token },
    });
    return { root: await logIn('root'), al: await logIn('al') };
  }
}

/**
 * Members on one manual clock, so that a test decides what happens at which time. Unlike in a `LocalCluster`, they
 * answer all requests of each other, and serve scripted calls.
 */
export class TimedCluster {
  readonly clock = new ManualClock();
  readonly nodes: TimedMember[] = [];
  /** The network loses the messages for which this function returns true. */
  loses: (message: Message) => boolean = () => false;
  private readonly settings: TimedSettings;

  constructor(t: TestContext, settings: TimedSettings = {}) {
    this.settings = settings;
    for (let place = 0; place < (settings.size ?? 1); place++) this.nodes.push(new TimedMember(this, place));
    t.after(async () => {
      for (const node of this.nodes) await this.stop(node);
    });
  }

  get leader(): TimedMember {
    const leads = (node: TimedMember) => node.isRunning && !node.isCutOff && node.member.isLeader();
    return this.nodes.find(leads) ?? assert.fail('no member leads');
  }

  /** Lets the time pass until the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    const { clock } = this;
    const endMs = clock.wallMs() + waitMsMax;
    for (
      await clock.settleAsync();
      !condition();
      await clock.advanceAsync(Math.max(0, Math.min(clock.nextTimerMs(), 100)))
    )
      assert.ok(clock.wallMs() < endMs, `the condition never holds: ${condition}`);
  }

  /** Lets the time pass until the promise has settled. */
  async wait<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await this.until(() => isSettled);
    return promise;
  }

  /** Opens the files of a member, and does not start it. */
  open(node: TimedMember, ...flags: string[]): Promise<void> {
    return this.wait(this.beginOpen(node, ...flags));
  }

  /** Does the same without letting the time pass, because a member with the autopilot waits for the others. */
  async beginOpen(node: TimedMember, ...flags: string[]): Promise<void> {
    const { clock, settings } = this;
    const founders = this.nodes.map(({ place }) => `m${place}=${peerUrlOf(place)}`);
    const config = makeConfig(
      parseArguments([
        `--name=m${node.place}`,
        ...(flags.some((flag) => flag.startsWith('--join=')) ? [] : [`--initial-cluster=${founders}`]),
        `--initial-advertise-peer-urls=${node.url}`,
        `--listen-peer-urls=${node.url}`,
        ...(settings.flags ?? []),
        ...flags,
      ]),
    );
    const random = new SeededRandom(node.place + 1);
    node.metrics = new MetricsRegistry();
    const deps: PilotedMemberDeps = {
      ...memberDeps(node.disk, random),
      clock,
      tokens: new SimpleTokens({ clock, random }, 300_000),
      logger: node.logger,
      metrics: node.metrics,
      connect: () => ({
        ...noPeers,
        send: (messages) => {
          for (const message of messages) clock.defer(() => void this.deliver(node, message));
        },
        activeSince: (id) => (id !== node.member?.memberId && this.reach(node, id) !== undefined ? 0 : undefined),
      }),
      peerClient: this.peerClientOf(node),
      onFatal: (error) => void node.failures.push(error),
      serveWaiting: (source) => {
        node.waiting = source;
      },
      checkWanted() {},
      joinToken: { sign: () => 'signed', verify: (_, signature) => signature === 'signed' },
      ...settings.deps,
    };
    const tuning: MemberTuning = {
      walShape: { segmentBytes: 256 * 1024, preallocation: 'sparse' },
      ...settings.tuning,
    };
    node.member = await openPilotedMember(deps, { ...config, tuning }).finally(() => {
      node.waiting = undefined;
    });
    node.serve();
    node.isRunning = true;
  }

  async restart(node: TimedMember, ...flags: string[]): Promise<void> {
    await this.stop(node);
    await this.open(node, ...flags);
    await this.wait(node.member.start());
  }

  /** Starts a member that has been added with the next peer URL. */
  async join(): Promise<TimedMember> {
    const node = new TimedMember(this, this.nodes.length);
    this.nodes.push(node);
    await this.restart(node, '--initial-cluster-state=existing');
    return node;
  }

  async stop(node: TimedMember): Promise<void> {
    if (!node.isRunning) return;
    node.isRunning = false;
    node.server.grpc.close();
    await this.wait(node.member.stop());
  }

  private reach(from: TimedMember, to: bigint | string): TimedMember | undefined {
    const node = this.nodes.find((one) => one.isRunning && (one.id === to || one.url === to));
    return from.isCutOff || node?.isCutOff ? undefined : node;
  }

  private async deliver(from: TimedMember, message: Message): Promise<void> {
    const sender = from.member.peerRequestHandler;
    const receiver = this.loses(message) ? undefined : this.reach(from, message.to)?.member.peerRequestHandler;
    if (message.type !== MessageType.MsgSnap) return receiver?.receive(message);
    if (receiver === undefined) return sender.reportSnapshot(message.to, 'failed');
    const outgoing = await sender.openSnapshot(message);
    await receiver.receiveSnapshot(outgoing.message, outgoing.chunks()).finally(() => outgoing.close());
    sender.reportSnapshot(message.to, 'finished');
  }

  private peerClientOf(from: TimedMember): PeerClient {
    const at = (url: string) => {
      const node = this.reach(from, url);
      if (node === undefined) throw new CodedError('peer/unreachable', 'no connection');
      return node.member.peerRequestHandler;
    };
    const leaseOf = <Found>(lease: Promise<Found>): Promise<PeerLeaseResult<Found>> =>
      lease.then(
        (found) => ({ kind: 'found', lease: found }),
        (error) => (hasCode(error, 'peer/not-found') ? { kind: 'not-found' } : { kind: 'retry', reason: `${error}` }),
      );
    const { release } = this.settings;
    const version: Omit<PeerVersion, 'cluster'> = { server: release ?? etcdVersion, isQuorate: release === undefined };
    return {
      members: async (url) => ({ clusterId: at(url).clusterId, members: at(url).members() }),
      version: async (url) => ({ ...version, cluster: at(url).clusterVersion() }),
      isDowngradeEnabled: async (url) => at(url).isDowngradeEnabled(),
      promote: async (url, id, authorization) => at(url).promote(id, authorization),
      hashKeys: async (url, revision) => at(url).hashKeys(revision),
      renewLease: async (url, id) => leaseOf(at(url).renewLease(id)),
      leaseTimeToLive: async (url, id, wantsKeys) => leaseOf(at(url).leaseTimeToLive(id, wantsKeys)),
      leaseTimes: async (url, request) => at(url).leaseTimes(request),
      instance: async (url, request) => at(url).instance.handle(request),
      autopilot: async (url, request) => {
        const waiting = this.nodes.find((one) => url === one.url)?.waiting;
        return (waiting ?? at(url)).autopilot?.(request);
      },
      load: async (url, request) => at(url).load(request),
    };
  }
}

/** Starts a cluster, and waits until it has a version. It stops when the test ends. */
export async function startTimed(t: TestContext, settings: TimedSettings = {}) {
  const cluster = new TimedCluster(t, settings);
  const { clock, nodes } = cluster;
  await cluster.wait(Promise.all(nodes.map((node) => cluster.beginOpen(node).then(() => node.member.start()))));
  await cluster.until(() => nodes.every(({ member }) => (member.clusterVersion() ?? '3.0.0') !== '3.0.0'));
  const { leader } = cluster;
  const [follower, other] = nodes.filter((node) => node !== leader) as [TimedMember, TimedMember];
  return { cluster, clock, leader, follower, other };
}
