import { type etcdserverpb, services } from '@quorate/api';
import type { Lock } from '@quorate/client';
import { sourceOf } from '@quorate/simulated-io';
import { AdminClient } from './all-requests/admin-client.ts';
import { ElectionObserver } from './all-requests/election-observer.ts';
import { FinalAdministration } from './all-requests/final-administration.ts';
import { SharedStreamClient } from './all-requests/shared-stream-client.ts';
import { checkAlarms } from './checkers/alarms.ts';
import { checkCalls } from './checkers/calls.ts';
import { checkHistory } from './checkers/check-history.ts';
import { checkExclusion } from './checkers/exclusion.ts';
import { checkLeases } from './checkers/leases.ts';
import { checkPermissions, checkTokens } from './checkers/permissions.ts';
import { Application } from './clients/application.ts';
import type { ClientDeps } from './clients/client-deps.ts';
import { KeyValueClient } from './clients/key-value-client.ts';
import { LeaseClient } from './clients/lease-client.ts';
import { LockClient } from './clients/lock-client.ts';
import { MirrorClient } from './clients/mirror-client.ts';
import { RestrictedClient } from './clients/restricted-client.ts';
import { type Login, RpcClient } from './clients/rpc-client.ts';
import { TokenClient } from './clients/token-client.ts';
import { restrictedLogin, rootLogin, Users, workerLogin } from './clients/users.ts';
import { WatchClient } from './clients/watch-client.ts';
import { DurableMessages } from './cluster/durable-messages.ts';
import { SimulatedCluster, type SimulationDeps } from './cluster/simulated-cluster.ts';
import { Admin } from './faults/admin.ts';
import { AlarmClient } from './faults/alarm-client.ts';
import { Nemesis } from './faults/nemesis.ts';
import { hasQuota, maintainQuota } from './faults/quota.ts';
import { hasResolved } from './has-resolved.ts';
import type {
  CallRecord,
  GuardedWrite,
  History,
  LeaseRecord,
  MirrorView,
  Operation,
  RestrictedOperation,
  TokenUse,
  Violation,
  WatchRecord,
} from './history/history.ts';
import { checkLeaseSoak } from './lease-soak/check-lease-soak.ts';
import { LeaseSoak } from './lease-soak/lease-soak.ts';
import { type Burst, BurstClient } from './limits/burst-client.ts';
import { checkLimits, limitOf } from './limits/check-limits.ts';
import { checkUsage } from './limits/check-usage.ts';
import type { SimulatedNode } from './member/simulated-node.ts';
import { checkSnapshots } from './restore/check-snapshot.ts';
import { RestoredCluster } from './restore/restored-cluster.ts';
import { electionMsOf, type Scenario } from './scenario.ts';
import { Trial } from './slow-members/trial.ts';

export interface RunResult {
  readonly traceHash: string;
  readonly traceLines: number;
  readonly history: History;
  readonly calls: readonly CallRecord[];
  /** The paths of the methods to which a member has sent a successful response. */
  readonly answeredMethods: ReadonlySet<string>;
  readonly violations: readonly Violation[];
  /** The simulated duration. */
  readonly durationMs: number;
  readonly events: number;
  readonly faults: ReadonlyMap<string, number>;
  readonly downCounts: ReadonlyMap<string, number>;
  readonly situations: ReadonlyMap<string, number>;
  readonly acknowledged: number;
  readonly unknown: number;
  /** The activity of each node until the faults end. It gives the number of possible crash points. */
  readonly activity: readonly NodeActivity[];
}

export interface NodeActivity {
  readonly diskOperations: number;
  readonly messages: number;
}

/** The time limit for the first leader of a new cluster. */
const startLimitMs = 30_000;
/** The time limit for the work of all clients and faults. */
const workLimitMs = 600_000;
/**
 * The time limit after the faults end for a leader, for all members to catch up, and for all watches to receive all
 * events.
 */
const healLimitMs = 60_000;
const leaseSoakLimitMs = 10_000_000;
/** The number of attempts to save a snapshot after the faults end. */
const savesMax = 5;
const callTimeoutMs = 10_000;
const retryMs = 200;

/** Runs a scenario to its end. The same scenario gives the same result and trace. */
export function runScenario(scenario: Scenario, deps: SimulationDeps): Promise<RunResult> {
  return new Run(scenario, deps).run();
}

class Run {
  private readonly scenario: Scenario;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly users: Users;
  private readonly workerLogin: Login | undefined;
  private readonly operations: Operation[] = [];
  private readonly calls: CallRecord[] = [];
  private readonly watches: WatchRecord[] = [];
  private readonly leases: LeaseRecord[] = [];
  private readonly guardedWrites: GuardedWrite[] = [];
  private readonly views: MirrorView[] = [];
  private readonly restrictedOperations: RestrictedOperation[] = [];
  private readonly tokenUses: TokenUse[] = [];
  private readonly soakLeases: LeaseRecord[] = [];
  private readonly bursts: Burst[] = [];
  private readonly watchers: WatchClient[] = [];
  private ids = 0;
  /** The number of clients that still have operations to do. */
  private activeClients = 0;
  /** The number of clients that work for as long as the other clients do. */
  private backgroundClients = 0;
  private isWorkOver = false;
  private activity: readonly NodeActivity[] = [];

  constructor(scenario: Scenario, deps: SimulationDeps) {
    this.scenario = scenario;
    this.cluster = new SimulatedCluster(scenario, deps);
    // A healing would hide a wrong order of writes, and etcd cannot open such files.
    this.cluster.onHealing = (node) => {
      if (!node.hasDiskFailed && !this.cluster.corruptedNodes.has(node))
        this.reportViolation('healing', `${node.name} finds damage, although no fault has changed its files`);
    };
    const names = [
      ...Array.from({ length: scenario.clients }, (_, i) => `c${i}`),
      ...Array.from({ length: scenario.watchers }, (_, i) => `w${i}`),
      ...Array.from({ length: scenario.leaseClients }, (_, i) => `l${i}`),
      ...Array.from({ length: scenario.lockClients }, (_, i) => `x${i}`),
      ...Array.from({ length: scenario.mirrors }, (_, i) => `r${i}`),
      ...Array.from({ length: scenario.applications }, (_, i) => `a${i}`),
      ...(scenario.limits?.bursts ?? []).map((_, i) => `b${i}`),
      ...(scenario.hasAllRequests ? ['shared', 'observer', 'operator'] : []),
    ];
    this.users = new Users(this.cluster);
    this.nemesis = new Nemesis(this.cluster, this.users, scenario, names, {
      client: scenario.clients,
      nextId: () => this.ids++,
      record: (operation) => void this.operations.push(operation),
    });
    this.workerLogin = scenario.hasUsers ? workerLogin : undefined;
  }

  private get hasViolation(): boolean {
    const { violations, agreement, elections } = this.cluster;
    return violations.length + agreement.violations.length + elections.violations.length > 0;
  }

  private reportViolation(checker: string, text: string): void {
    this.cluster.violations.push({ checker, text });
  }

  async run(): Promise<RunResult> {
    const { cluster, nemesis, scenario } = this;
    const { scheduler, trace } = cluster;
    for (const node of cluster.nodes) node.start();
    if (scenario.waitsForLeader) await scheduler.run(() => cluster.isSettled(), startLimitMs);
    await this.runTrial();
    await this.setUpUsers();
    trace.add('simulator', 'clients start');
    this.startClients();
    this.startUserClients();
    this.startFurtherClients();
    this.startQuotaAdmin();
    nemesis.start();
    await this.until(() => this.activeClients === 0 && nemesis.isOver, workLimitMs, 'clients did not finish');
    this.isWorkOver = true;
    this.activity = cluster.nodes.map(({ name, disk }) => ({
      diskOperations: disk.operations,
      messages: cluster.network.messagesSentBy(name),
    }));
    trace.add('simulator', 'faults end');
    nemesis.heal();
    await this.until(() => cluster.isSettled() && this.backgroundClients === 0, healLimitMs, 'no healthy cluster');
    await this.checkFinalState();
    this.checkLimits();
    await this.runLeaseSoak();
    await this.runFinalAdministration();
    await this.restore();
    return this.result();
  }

  private async until(condition: () => boolean, limitMs: number, otherwise: string): Promise<void> {
    if (this.hasViolation) return;
    const { scheduler } = this.cluster;
    const isOver = await scheduler.run(() => condition() || this.hasViolation, scheduler.nowMs + limitMs);
    if (!isOver) this.reportViolation('liveness', `${otherwise} after ${limitMs} ms: ${this.cluster.describe()}`);
  }

  /** Returns the dependencies of a client. It adds its records to `records`. */
  private clientDeps<Recorded>(name: string, records: Recorded[], login = this.workerLogin): ClientDeps<Recorded> {
    const { network, nodes } = this.cluster;
    const random = sourceOf(this.scenario.seed, `client ${name}`);
    return {
      network,
      nodes,
      random,
      rpc: new RpcClient(name, network, login),
      record: (item) => void records.push(item),
    };
  }

  private startClients(): void {
    const { scenario } = this;
    const nextId = () => this.ids++;
    const operationsPerClient = Math.ceil(scenario.operations / Math.max(1, scenario.clients));
    for (let i = 0; i < scenario.clients; i++) {
      const deps = this.clientDeps(`c${i}`, this.operations);
      const behavior = {
        writeProfile: scenario.writeProfile,
        shortTimeouts: scenario.shortTimeouts,
        rotatesMembers: scenario.rotateMembers === true,
        hasAllRequests: scenario.hasAllRequests,
      };
      const client = new KeyValueClient({ ...deps, ...behavior, nextId }, i);
      this.activeClients++;
      void client.run(operationsPerClient, scenario.thinkMs, () => this.hasViolation).then(() => this.activeClients--);
    }
    for (let i = 0; i < scenario.watchers; i++) {
      const watcher = new WatchClient({ ...this.clientDeps(`w${i}`, this.watches), nextId }, i);
      this.watchers.push(watcher);
      watcher.start();
    }
    for (let i = 0; i < scenario.leaseClients; i++)
      this.startBackgroundClient(
        new LeaseClient(this.clientDeps(`l${i}`, this.leases), i, scenario.verifyRevocations === true),
      );
    for (let i = 0; i < scenario.mirrors; i++)
      this.startBackgroundClient(new MirrorClient(this.clientDeps(`r${i}`, this.views), i));
    for (let i = 0; i < scenario.lockClients; i++) {
      const recordCall = (call: CallRecord) => void this.calls.push(call);
      const deps = { ...this.clientDeps(`x${i}`, this.guardedWrites), recordCall };
      this.startBackgroundClient(new LockClient({ ...deps, hasAllRequests: scenario.hasAllRequests }, i));
    }
    for (const i of scenario.limits?.bursts.keys() ?? [])
      this.startBackgroundClient(new BurstClient(this.clientDeps(`b${i}`, this.bursts), i));
    this.startApplications();
  }

  private startApplications(): void {
    const holders = new Set<Lock>();
    for (let i = 0; i < this.scenario.applications; i++) {
      const name = `a${i}`;
      const deps = {
        ...this.clientDeps(name, this.guardedWrites),
        name,
        holders,
        login: this.workerLogin,
        recordView: (view: MirrorView) => void this.views.push(view),
        report: (text: string) => this.reportViolation('application', text),
      };
      this.startBackgroundClient(new Application(deps, i));
    }
  }

  private startUserClients(): void {
    if (!this.scenario.hasUsers) return;
    const deps = this.clientDeps('guest', this.restrictedOperations, restrictedLogin);
    this.startBackgroundClient(new RestrictedClient({ ...deps, random: sourceOf(this.scenario.seed, 'guest') }));
    if (!hasTokenUser(this.scenario)) return;
    this.startBackgroundClient(
      new TokenClient(this.clientDeps('staff', this.tokenUses), () => this.users.tokenUserLogin),
    );
  }

  private startFurtherClients(): void {
    const { hasAllRequests, hasUsers, watchers } = this.scenario;
    if (!hasAllRequests) return;
    const watchDeps = { ...this.clientDeps('shared', this.watches), nextId: () => this.ids++ };
    this.startBackgroundClient(new SharedStreamClient(watchDeps, watchers));
    this.startBackgroundClient(new ElectionObserver(this.clientDeps('observer', this.calls)));
    this.startBackgroundClient(
      new AdminClient(this.clientDeps('operator', this.calls, hasUsers ? rootLogin : undefined)),
    );
  }

  private startQuotaAdmin(): void {
    const { scenario, cluster } = this;
    if (!hasQuota(scenario)) return;
    this.nemesis.counts.set('quota', 1);
    const login = scenario.hasUsers ? rootLogin : undefined;
    const admin = new Admin(cluster, login, {
      client: scenario.clients + 1,
      nextId: () => this.ids++,
      record: (operation) => void this.operations.push(operation),
    });
    const alarmClient = new AlarmClient(cluster, login);
    // The other clients must finish first.
    const isLastClient = () => (this.isWorkOver && this.backgroundClients === 1) || this.hasViolation;
    this.backgroundClients++;
    void maintainQuota(cluster, { admin, alarmClient, login }, isLastClient).then(() => this.backgroundClients--);
  }

  private async setUpUsers(): Promise<void> {
    if (!this.scenario.hasUsers) return;
    const setUp = async () => {
      await this.users.setUp();
      if (hasTokenUser(this.scenario)) await this.users.addTokenUser();
    };
    await this.until(hasResolved(setUp()), startLimitMs, 'users were not created');
  }

  private startBackgroundClient(client: { run(isOver: () => boolean): Promise<void> }): void {
    this.backgroundClients++;
    void client.run(() => this.isWorkOver || this.hasViolation).then(() => this.backgroundClients--);
  }

  /**
   * Checks the cluster after the faults ended: all members have the same state, and watches have received all events.
   */
  private async checkFinalState(): Promise<void> {
    // Leases may still expire, and a leader whose disk stalled may still commit old requests. So the check compares a
    // revision that all members have, not their newest one.
    const newest = await this.requestHashes(0);
    const revision = Math.min(...newest.map(({ header }) => header?.revision ?? 0));
    const hashes = await this.requestHashes(revision);
    const seen = new Set(hashes.map(({ hash, compactRevision }) => `${hash} (compacted ${compactRevision})`));
    const compacted = new Set(hashes.map(({ compactRevision }) => compactRevision));
    if (seen.size > compacted.size) {
      this.reportViolation('state', `members have different states at ${revision}: ${[...seen].join(', ')}`);
    }
    for (const watcher of this.watchers) watcher.keepWatchOpen();
    const areComplete = () => this.watchers.every((watcher) => watcher.hasReceived(revision));
    await this.until(areComplete, healLimitMs, `watches have not received revision ${revision}`);
    for (const watcher of this.watchers) watcher.stop(this.hasViolation ? 0 : revision);
  }

  private checkLimits(): void {
    const { cluster, scenario, bursts, operations } = this;
    if (this.hasViolation || scenario.limits === undefined) return;
    checkUsage(cluster, scenario.limits.bursts.length);
    cluster.violations.push(...checkLimits(scenario.limits.bursts, bursts, operations, cluster.agreement.log()));
    for (const { outcome } of [...operations, ...bursts.flatMap(({ puts }) => puts)])
      if (limitOf(outcome) !== undefined) cluster.count('write rejected by a limit');
  }

  private async runTrial(): Promise<void> {
    const { scenario, cluster } = this;
    if (scenario.trial === undefined) return;
    cluster.observer = new DurableMessages(cluster);
    const trial = new Trial(cluster, scenario.trial, scenario.seed);
    const work = trial.run().catch((error: unknown) => this.reportViolation('liveness', String(error)));
    await this.until(hasResolved(work), workLimitMs, 'the trial did not finish');
    this.leases.push(...trial.client.leases);
  }

  private async runLeaseSoak(): Promise<void> {
    const { scenario, cluster } = this;
    if (this.hasViolation || scenario.leaseSoak === undefined) return;
    const leaseSoak = new LeaseSoak(cluster, scenario.leaseSoak, scenario.hasUsers ? rootLogin : undefined);
    await this.until(hasResolved(leaseSoak.run()), leaseSoakLimitMs, 'leases did not expire');
    this.soakLeases.push(...leaseSoak.leases);
    await this.until(() => cluster.isSettled(), healLimitMs, 'no healthy cluster');
  }

  /** A restore excludes this phase, because the restore needs the logins of the run. */
  private async runFinalAdministration(): Promise<void> {
    const { hasAllRequests, hasUsers, restore, seed } = this.scenario;
    if (this.hasViolation || !hasAllRequests || restore !== undefined) return;
    const login = hasUsers ? rootLogin : undefined;
    const administration = new FinalAdministration(this.cluster, sourceOf(seed, 'final administration'), login);
    await this.until(hasResolved(administration.run()), healLimitMs, 'the final administration did not finish');
  }

  /**
   * Restores a new cluster from the first saved snapshot, or from one that is saved now. The old cluster is stopped
   * before.
   */
  private async restore(): Promise<void> {
    const { scenario, cluster, nemesis } = this;
    const { restore } = scenario;
    if (this.hasViolation || restore === undefined) return;
    const { snapshotSaver } = nemesis;
    const { snapshots } = snapshotSaver;
    let violations: readonly Violation[] | undefined;
    const run = async () => {
      const intactNode = cluster.nodes.find((node) => !cluster.corruptedNodes.has(node));
      // A request may fail because the network lost a proposal, also that of a login.
      for (let tries = 0; tries < savesMax && intactNode !== undefined && snapshots.length === 0; tries++)
        await snapshotSaver.save(intactNode, 0);
      for (const node of cluster.nodes) cluster.stopNode(node);
      const [snapshot] = snapshots;
      if (snapshot === undefined) return [{ checker: 'restore', text: 'no snapshot could be saved' }];
      return new RestoredCluster(cluster, scenario, restore, snapshot).run();
    };
    void run().then((found) => {
      violations = found;
    });
    await this.until(() => violations !== undefined, workLimitMs, 'the checks of the restored cluster did not finish');
    cluster.violations.push(...(violations ?? []));
  }

  private async requestHashes(revision: number): Promise<etcdserverpb.HashKVResponse[]> {
    if (this.hasViolation) return [];
    const { cluster } = this;
    const { HashKV } = services.Maintenance.methods;
    const responses: etcdserverpb.HashKVResponse[] = [];
    const request = async (node: SimulatedNode) => {
      const rpc = new RpcClient('end', cluster.network, this.scenario.hasUsers ? rootLogin : undefined);
      for (;;) {
        const outcome = await rpc.call(node, HashKV, { revision }, { timeoutMs: callTimeoutMs });
        if (outcome.kind === 'ok') return responses.push(outcome.response);
        cluster.trace.add('end', `${node.name} does not respond: ${outcome.kind}`);
        await cluster.scheduler.delay(retryMs);
      }
    };
    await this.until(hasResolved(Promise.all(cluster.nodes.map(request))), healLimitMs, 'members do not respond');
    return responses;
  }

  private result(): RunResult {
    const { cluster, nemesis, operations, watches, leases, scenario } = this;
    const { scheduler, trace, agreement, elections } = cluster;
    const log = agreement.log();
    const causes = { damaged: cluster.suspectNodes.memberIds, hasQuota: hasQuota(scenario) };
    const history: History = { operations, watches, mirrors: this.views, log };
    const violations = [
      ...cluster.violations,
      ...agreement.violations,
      ...elections.violations,
      ...checkLeases([...leases, ...this.soakLeases], log, electionMsOf(scenario)),
      ...checkLeaseSoak(this.soakLeases, log, scenario.leaseSoak?.hasCheckpoints === true),
      ...checkAlarms(operations, log, causes),
      ...checkCalls(this.calls, log),
      ...checkExclusion(this.guardedWrites),
      ...checkPermissions(this.restrictedOperations, this.users.changes),
      ...checkTokens(this.tokenUses, this.users.tokenUserChanges),
      ...checkSnapshots(nemesis.snapshotSaver.snapshots, log),
      ...checkHistory(history).violations,
    ];
    return {
      traceHash: trace.finish(),
      traceLines: trace.lines,
      history,
      calls: this.calls,
      answeredMethods: new Set(cluster.nodes.flatMap(({ answeredMethods }) => [...answeredMethods])),
      violations,
      durationMs: scheduler.nowMs,
      events: scheduler.events,
      faults: nemesis.counts,
      activity: this.activity,
      downCounts: cluster.downCounts,
      situations: cluster.situations,
      acknowledged: operations.filter(({ outcome }) => outcome.kind === 'ok').length,
      unknown: operations.filter(({ outcome }) => outcome.kind === 'unknown').length,
    };
  }
}

/** The token user exists only in scenarios that change it. */
function hasTokenUser({ hasUsers, faults }: Scenario): boolean {
  return hasUsers && faults.some(({ kind }) => kind === 'invalidate-tokens');
}
