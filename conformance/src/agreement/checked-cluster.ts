import { minorVersion, removeScratchDir, type ServerKind, scratchDir, waitUntil } from '@quorate/harness';
import { authSetUp, USERS } from '../grpc/auth-generator.ts';
import type { CallResult } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { unifiedDiff } from '../support/diff.ts';
import { errorText } from '../support/text.ts';
import { waitFor } from '../support/wait-for.ts';
import {
  AUTH_REVISION_METRIC,
  alarms,
  allParts,
  authRevisionBy,
  keys,
  NoResponse,
  type Part,
  partsChangedBy,
  REFUSED,
  StateReader,
  type View,
} from './member-state.ts';
import { loggedReports, reportsAfter } from './reports.ts';
import { ADMIN, PASSWORD, plainRequest, type Request } from './request.ts';

/** The two kinds of member in a cluster. */
export type Side = 'underTest' | 'etcd';

export interface ClusterSettings {
  readonly kinds: Readonly<Record<Side, ServerKind>>;
  readonly leader: Side;
  readonly isAuthEnabled: boolean;
  /** The members of this side have a quota that a few puts reach. */
  readonly smallQuota?: Side | undefined;
  readonly keep: boolean;
}

/** The state of the cluster after a request. Only a cluster that has `agreed` can get further requests. */
export type Verdict =
  | { readonly type: 'agreed' }
  | { readonly type: 'reported'; readonly ids: readonly string[] }
  | { readonly type: 'etcd stopped'; readonly cause: string }
  | { readonly type: 'failed'; readonly detail: string };

type Comparison =
  | { readonly type: 'agreed' }
  | { readonly type: 'split'; readonly diff: string }
  | { readonly type: 'stopped'; readonly cause: string };

const SMALL_QUOTA_BYTES = 128 * 1024;
const SETTLE_TIMEOUT_MS = 30_000;
const START_ATTEMPTS_MAX = 3;
const STOPPED: CallResult = { ok: false, code: 'UNAVAILABLE', details: 'a member has stopped' };

export function flagsOf(kind: ServerKind): string[] {
  return [
    '--bcrypt-cost=4',
    '--logger=zap',
    '--log-level=error',
    // The check refuses all membership changes in the first seconds of a cluster.
    '--strict-reconfig-check=false',
    // The flag exists since etcd 3.4.10.
    ...(/^etcd-3\.4\.\d$/.test(kind) ? [] : ['--unsafe-no-fsync']),
    // Earlier versions allow only one learner.
    ...(minorVersion(kind) < 6 ? [] : ['--max-learners=2']),
  ];
}

function causeOfExit({ name, kind, server }: ClusterMember): string {
  const line = /^panic: .*|^fatal error: .*|^.*"level":"(?:panic|fatal)".*/m.exec(server?.child.log ?? '')?.[0];
  const cause = (line ?? server?.logTail(3) ?? '').replace(/"ts":"[^"]*",|,"stacktrace":.*/g, '');
  return `${name} (${kind}) has exited: ${cause.slice(0, 400)}`;
}

/**
 * A cluster that compares its members after each request. It has two etcd members, because etcd can apply an entry
 * differently on the member that has received the request.
 */
export class CheckedCluster {
  readonly cluster: Cluster;
  readonly underTest: ClusterMember;
  readonly etcdMembers: readonly [ClusterMember, ClusterMember];
  private readonly settings: ClusterSettings;
  private readonly directory: string;
  private readonly readers: readonly [StateReader, ...StateReader[]];
  private readonly tokens = new Map<string, string>();
  private readonly anyExit: Promise<undefined>;
  private authRevision: Part = authRevisionBy.status;

  private constructor(cluster: Cluster, directory: string, settings: ClusterSettings) {
    const [underTest, first, second] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    this.cluster = cluster;
    this.directory = directory;
    this.settings = settings;
    this.underTest = underTest;
    this.etcdMembers = [first, second];
    const readerOf = (member: ClusterMember) => new StateReader(member, () => this.metadataOf(ADMIN));
    this.readers = [readerOf(underTest), ...this.etcdMembers.map(readerOf)];
    this.anyExit = Promise.race(cluster.members.map(({ server }) => server?.child.exited)).then(() => undefined);
  }

  /** Starts a cluster with the users, roles and keys of the auth generator. */
  static async start(
    settings: ClusterSettings,
    onRepeat: (reason: string) => void,
    attempts = START_ATTEMPTS_MAX,
  ): Promise<CheckedCluster> {
    const { kinds, smallQuota } = settings;
    const directory = scratchDir('agreement');
    const quotaOf = (kind: ServerKind): string[] =>
      smallQuota !== undefined && kind === kinds[smallQuota] ? [`--quota-backend-bytes=${SMALL_QUOTA_BYTES}`] : [];
    const cluster = await Cluster.start({
      kinds: [kinds.underTest, kinds.etcd, kinds.etcd],
      directory,
      extraArgs: (kind) => [...flagsOf(kind), ...quotaOf(kind)],
    });
    const checked = new CheckedCluster(cluster, directory, settings);
    try {
      await checked.setUp();
      return checked;
    } catch (error) {
      const detail = `${errorText(error)}\n${cluster.logTails()}`;
      // On a busy machine, an election can interrupt a request.
      const mayRetry = error instanceof NoResponse && checked.exited.length === 0 && attempts > 1;
      await checked.close();
      if (!mayRetry) throw new Error(detail);
      onRepeat(errorText(error));
      return CheckedCluster.start(settings, onRepeat, attempts - 1);
    }
  }

  private async setUp(): Promise<void> {
    const { kinds, isAuthEnabled } = this.settings;
    const [first, second] = this.etcdMembers;
    // A new leader sets the cluster version at once. The first leader may wait, if another member has started late.
    const etcdLeader = (await this.cluster.waitLeader()) === first ? second : first;
    const leader = this.settings.leader === 'etcd' ? etcdLeader : this.underTest;
    await this.cluster.moveLeader(leader);
    await this.waitClusterVersion(Math.min(minorVersion(kinds.etcd), minorVersion(kinds.underTest)));
    if (minorVersion(kinds.etcd) < 5) {
      const hasMetric = (await first.metric(AUTH_REVISION_METRIC)) !== undefined;
      this.authRevision = hasMetric ? authRevisionBy.metric : authRevisionBy.nothing;
    }
    for (const { method, request } of [
      ...authSetUp,
      { method: 'Auth.UserAdd', request: { name: ADMIN, password: PASSWORD } },
      { method: 'Auth.UserGrantRole', request: { user: ADMIN, role: 'root' } },
      ...(isAuthEnabled ? [{ method: 'Auth.AuthEnable', request: {} }] : []),
    ]) {
      // The first patches of etcd 3.4 store no password for a user without options.
      const result = await this.call(leader, plainRequest(method, { ...request, options: {} }));
      if (result.ok) continue;
      const message = `${method} fails in a new cluster: ${result.details}`;
      throw result.code === 'UNAVAILABLE' ? new NoResponse(message) : new Error(message);
    }
    const verdict = await this.checkAll();
    if (verdict.type === 'failed') throw new Error(`in a new cluster, ${verdict.detail}`);
  }

  /** Waits until all members have the cluster version 3.`minor`, or until a member has stopped. */
  waitClusterVersion(minor: number): Promise<void> {
    return waitUntil(`the cluster version 3.${minor}`, SETTLE_TIMEOUT_MS, async () => {
      const versions = await Promise.all(this.cluster.members.map((member) => member.clusterVersion().catch(() => '')));
      return this.exited.length > 0 || versions.every((version) => version === `3.${minor}.0`);
    });
  }

  get view(): Readonly<View> {
    return this.readers[0].view;
  }

  private get exited(): ClusterMember[] {
    return this.cluster.members.filter((member) => !member.isRunning);
  }

  private metadataOf(user: string): Record<string, string> {
    const token = user === 'forged' ? 'abcdefghijklmnop.3' : this.tokens.get(user);
    return token === undefined ? {} : { token };
  }

  /** Sends a request without a comparison, and keeps the tokens up to date. */
  private async call(member: ClusterMember, { method, message, bytes, user }: Request): Promise<CallResult> {
    // The protobuf library cannot decode the response to a deeply nested transaction.
    const decoding = method === 'KV.Txn' ? { decode: () => ({}) } : {};
    const pending = member.connection.unary(method, bytes, { metadata: this.metadataOf(user), ...decoding });
    const result = (await Promise.race([pending, this.anyExit])) ?? STOPPED;
    if (!result.ok) return result;
    if (method === 'Auth.Authenticate') this.tokens.set(String(message.name), String(result.message.token));
    if (method === 'Auth.AuthDisable') this.tokens.clear();
    if (method !== 'Auth.AuthEnable') return result;
    // In some versions a token is valid only after the next entry, so the token for the comparison comes first.
    for (const name of [ADMIN, ...USERS]) {
      await this.call(member, plainRequest('Auth.Authenticate', { name, password: PASSWORD }, 'anonymous'));
    }
    return result;
  }

  /** Sends a request, and compares the parts of the state that the request can change. */
  async send(member: ClusterMember, request: Request): Promise<{ result: CallResult; verdict: Verdict }> {
    const index = member === this.underTest ? undefined : Number((await this.status()).raftAppliedIndex);
    const result = await this.call(member, request);
    const parts = partsChangedBy(request, result, this.authRevision);
    // Any write can reach the quota of a member, which then raises an alarm by itself.
    const mayRaiseAlarm = this.settings.smallQuota !== undefined && this.view.alarms.length === 0;
    const comparison = await this.compare(mayRaiseAlarm ? [...parts, alarms] : parts);
    return { result, verdict: await this.judge(comparison, index) };
  }

  /** Compares the whole state. No difference is excused. */
  async checkAll(): Promise<Verdict> {
    return this.judge(await this.compare(allParts(this.authRevision)), undefined);
  }

  private async status(): Promise<Message> {
    const result = await this.readers[0].call('Maintenance.Status', {});
    if (!result.ok) throw new Error(`${this.underTest.name} refuses Status: ${result.details}`);
    return result.message;
  }

  private async readStates(parts: readonly Part[]): Promise<string[]> {
    const read = async (reader: StateReader): Promise<string> => {
      const lines = [await keys(reader), ...(await Promise.all(parts.map((part) => part(reader))))];
      return `${lines.flat().join('\n')}\n`;
    };
    return Promise.all(this.readers.map(read));
  }

  /** A lease can expire and an alarm can rise during a read. A difference therefore counts only if it is read twice. */
  private async compare(parts: readonly Part[]): Promise<Comparison> {
    let previous = '';
    let silence: NoResponse | undefined;
    const probe = async (): Promise<Comparison | undefined> => {
      if (this.exited.length > 0) return { type: 'stopped', cause: causeOfExit(this.exited[0] as ClusterMember) };
      silence = undefined;
      const states = await Promise.race([this.readStates(parts), this.anyExit]).catch((error: unknown) => {
        if (!(error instanceof NoResponse)) throw error;
        silence = error;
      });
      if (states === undefined) return undefined;
      const diff = this.diffOf(states);
      if (diff === '') return { type: 'agreed' };
      if (diff === previous) return { type: 'split', diff };
      previous = diff;
      return undefined;
    };
    return waitFor('a stable state', SETTLE_TIMEOUT_MS, probe).catch((error: unknown) => {
      if (silence === undefined) throw error;
      return { type: 'stopped', cause: silence.message };
    });
  }

  private diffOf([own = '', ...others]: readonly string[]): string {
    if (others.every((other) => other === own)) {
      const refusal = new RegExp(`^${REFUSED} .*`, 'm').exec(own);
      if (refusal !== null) throw new Error(`all members have ${refusal[0]}`);
      return '';
    }
    const diffs = this.etcdMembers.map(({ name, kind }, index) => {
      const changed = unifiedDiff(own, others[index] ?? '').match(/^[-+](?!--|\+\+).*/gm) ?? ['equal'];
      return `${this.underTest.name} (${this.underTest.kind}, -) and ${name} (${kind}, +):\n${changed.join('\n')}`;
    });
    return diffs.join('\n');
  }

  /** @param index the applied index before a request to an etcd member; undefined if nothing is excused */
  private async judge(comparison: Comparison, index: number | undefined): Promise<Verdict> {
    if (comparison.type === 'agreed') {
      // A reported entry may have changed an auth revision that the suite cannot read. etcd would then drop later
      // writes.
      const mayDiffer = index !== undefined && this.authRevision === authRevisionBy.nothing;
      return mayDiffer && loggedReports(this.underTest).length > 0 ? { type: 'reported', ids: [] } : comparison;
    }
    if (comparison.type === 'stopped') {
      if (!(await this.isUnderTestAlive())) {
        const cause = this.underTest.isRunning
          ? `${this.underTest.name} applies no entries`
          : causeOfExit(this.underTest);
        return { type: 'failed', detail: cause };
      }
      const { cause } = comparison;
      return index === undefined ? { type: 'failed', detail: cause } : { type: 'etcd stopped', cause };
    }
    const detail = `the members differ\n${comparison.diff}`;
    if (index === undefined) return { type: 'failed', detail };
    const { ids, problems } = await reportsAfter(this.underTest, index, this.etcdMembers);
    return problems.length === 0
      ? { type: 'reported', ids }
      : { type: 'failed', detail: [detail, ...problems].join('\n') };
  }

  /** Returns whether the member under test survives all entries that it knows to be committed. It needs no quorum. */
  private async isUnderTestAlive(): Promise<boolean> {
    const hasSettled = async (): Promise<boolean> => {
      const status = await this.status().catch(() => undefined);
      return !this.underTest.isRunning || (status !== undefined && status.raftAppliedIndex === status.raftIndex);
    };
    const settled = waitUntil('the member to apply its entries', SETTLE_TIMEOUT_MS, hasSettled);
    return settled.then(
      () => this.underTest.isRunning,
      () => false,
    );
  }

  async close(): Promise<void> {
    await this.cluster.close();
    if (!this.settings.keep) removeScratchDir(this.directory);
  }
}
