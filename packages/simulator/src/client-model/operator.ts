import { etcdserverpb, GrpcStatus, type Method, mvccpb, services } from '@quorate/api';
import { concatBytes, latin1FromBytes, type Random, utf8ToBytes } from '@quorate/base';
import { between, chance, pick, sourceOf, steadyClock } from '@quorate/simulated-io';
import { ClientStream } from '../clients/client-stream.ts';
import { RpcClient } from '../clients/rpc-client.ts';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { restoreNode } from '../restore/restore-node.ts';
import type { Scenario } from '../scenario.ts';
import { ChangeLog, dataPrefix } from './change-log.ts';
import type { Model } from './model.ts';
import { Program } from './program.ts';

const { Put, DeleteRange, Compact } = services.KV.methods;
const { Watch } = services.Watch.methods;
const name = 'operator';
const pollMs = 50;
/** Without faults a holder notices the loss of its key within this time. */
const noticeMs = 300;
/** The clients have recovered from a fault after this time. */
const recoveryMs = 2_000;
const failoverMs = 1_000;

/**
 * Disturbs the cluster and the programs, one action at a time, and keeps the log of changes. It does not use the client
 * library for that.
 */
export class Operator {
  private readonly model: Model;
  private readonly scenario: Scenario;
  private readonly random: Random;
  private readonly rpc: RpcClient;
  private calmFromMs = 0;
  private backup: { readonly bytes: Uint8Array; readonly revision: number } | undefined;

  constructor(model: Model, scenario: Scenario) {
    this.model = model;
    this.scenario = scenario;
    this.random = sourceOf(scenario.seed, name);
    this.rpc = new RpcClient(name, model.cluster.network, undefined);
  }

  async startCluster(): Promise<void> {
    const { cluster } = this.model;
    for (const node of cluster.nodes) cluster.startNode(node);
    while (!cluster.isSettled()) await this.delay(pollMs);
  }

  async disturb(): Promise<void> {
    const { random } = this;
    const { deleteHolder, crash, suspendFollower, partition, compact, save, replace } = this;
    const draw = () => pick(random, [deleteHolder, deleteHolder, crash, suspendFollower, partition, compact]);
    const plan = pick(random, [
      [draw(), draw(), draw()],
      [draw(), save, draw(), replace],
      [draw(), replace, deleteHolder],
    ]);
    for (const action of plan) {
      await this.delay(between(random, 100, 700));
      this.model.cluster.trace.add(name, action.name);
      await action.call(this);
    }
    await this.delay(500);
  }

  private delay(delayMs: number): Promise<void> {
    return this.model.cluster.scheduler.delay(delayMs);
  }

  /** Starts a fault and waits for its end. */
  private async fault(start: (untilMs: number, forMs: number) => void): Promise<void> {
    const forMs = between(this.random, 200, 2_500);
    const untilMs = this.model.cluster.scheduler.nowMs + forMs;
    this.calmFromMs = untilMs + recoveryMs;
    start(untilMs, forMs);
    await this.delay(forMs);
  }

  private crash(): Promise<void> {
    const { cluster } = this.model;
    const node = pick(this.random, cluster.nodes);
    return this.fault((_untilMs, forMs) => cluster.crashNode(node, 'synced', forMs));
  }

  /** Separates one member, or all of them, from the other members. */
  private partition(): Promise<void> {
    const { nodes, network } = this.model.cluster;
    const isolated = chance(this.random, 0.5) ? nodes : [pick(this.random, nodes)];
    return this.fault((untilMs) => network.cutBetween(isolated, nodes, 'drop', untilMs));
  }

  /** Also checks that a client of this member finds another one within a second. */
  private async suspendFollower(): Promise<void> {
    const { model } = this;
    const { cluster } = model;
    const { scheduler, nodes } = cluster;
    const node = nodes.find((one) => one !== cluster.leader());
    if (node === undefined || scheduler.nowMs < this.calmFromMs) return this.crash();
    const reader = new Program(model, 'reader', this.random, false);
    const { client } = reader;
    const { endpoints } = client;
    client.setEndpoints([String(node.index)]);
    await client.get(name);
    client.setEndpoints(endpoints);
    const ended = this.fault((untilMs) => node.pause(untilMs));
    const problem = await client.get(name, { timeoutMs: failoverMs }).catch(String);
    model.check('failover', problem === undefined, String(problem));
    void reader.close();
    await ended;
  }

  private async deleteHolder(): Promise<void> {
    const { model } = this;
    if (model.holders.size === 0) return;
    const { lock } = pick(this.random, [...model.holders]);
    const isCalm = model.cluster.scheduler.nowMs >= this.calmFromMs;
    model.deletedKeys.add(lock.key);
    await this.call(DeleteRange, DeleteRange.request.create({ key: utf8ToBytes(lock.key) }));
    await this.delay(noticeMs);
    if (isCalm) model.check('lost-key', !lock.isHeld, `${lock.key} is held after its deletion`);
  }

  private async compact(): Promise<void> {
    const node = await this.readLog();
    await this.rpc.call(node, Compact, Compact.request.create({ revision: this.model.log.revision }), {
      timeoutMs: 1_000,
    });
  }

  private async save(): Promise<void> {
    for (;;) {
      const node = await this.readLog();
      const revision = node.member?.revision() ?? 0;
      const chunks: Uint8Array[] = [];
      const code = await new Promise<number>((end) => {
        const { Snapshot } = services.Maintenance.methods;
        new ClientStream(this.model.cluster.network, name, node, Snapshot, {
          message: ({ blob }) => chunks.push(blob),
          end,
        });
      });
      // The revision of the snapshot is known only if nothing has changed meanwhile.
      if (code !== GrpcStatus.OK || node.member?.revision() !== revision) continue;
      this.backup = { bytes: concatBytes(chunks), revision };
      return;
    }
  }

  /**
   * Replaces the cluster by the backup or by an empty one. It may get the same id, and pass the old revision before
   * programs reach it.
   */
  private async replace(): Promise<void> {
    const { model, random, backup } = this;
    const { cluster: old, log } = model;
    const { network, scheduler, deps } = old;
    network.isSeparated = (from, to) => from.startsWith('program') || to.startsWith('program');
    await this.delay(pollMs);
    await this.readLog();
    for (const node of old.nodes) old.stopNode(node);
    const token = pick(random, ['etcd-cluster', 'etcd-cluster', 'other']);
    const flags = this.scenario.flags.map((own) => [...own, `--initial-cluster-token=${token}`]);
    const cluster = new SimulatedCluster({ ...this.scenario, flags }, deps, old);
    const bumpRevision = backup !== undefined && chance(random, 0.2) ? 10_000 : 0;
    const leavesGap = chance(sourceOf(this.scenario.seed, 'restore gap'), 0.7);
    const kept = backup?.revision ?? 1;
    model.violations.push(...old.violations);
    model.cluster = cluster;
    model.logs.push(
      new ChangeLog(
        log.changes.filter(({ revision }) => revision <= kept),
        kept + bumpRevision,
      ),
    );
    if (backup !== undefined) {
      const clock = steadyClock(scheduler);
      const initialCluster = cluster.nodes.map((node) => ({ name: node.name, peerUrls: [node.url] }));
      for (const node of cluster.nodes) {
        await restoreNode({ ...deps, disk: node.disk.disk, clock, random }, backup.bytes, {
          name: node.name,
          initialCluster,
          token,
          bumpRevision,
          leavesGap,
        });
      }
    }
    await this.startCluster();
    if (chance(random, 0.5))
      await Promise.all(Array.from({ length: log.revision - kept }, (_, i) => this.put(`${dataPrefix}${i % 6}`)));
    network.isSeparated = () => false;
    this.calmFromMs = scheduler.nowMs + recoveryMs;
  }

  /** Writes a key, and reads the changes up to this write into the log. @returns the member that has responded */
  async readLog(key = 'marker'): Promise<SimulatedNode> {
    const { log, cluster } = this.model;
    const { node, response } = await this.put(key);
    await new Promise<void>((resolve, reject) => {
      const stream = new ClientStream(cluster.network, name, node, Watch, {
        message: ({ events }) => {
          for (const { type, kv = mvccpb.KeyValue.create() } of events) {
            const value = type === mvccpb.EventType.PUT ? latin1FromBytes(kv.value) : undefined;
            log.changes.push({ revision: kv.modRevision, key: latin1FromBytes(kv.key), value });
            log.revision = kv.modRevision;
          }
          if (log.revision < (response.header?.revision ?? 0)) return;
          stream.cancel();
          resolve();
        },
        end: (_code, text) => reject(new Error(text)),
      });
      const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: log.revision + 1 };
      stream.send(Watch.request.create({ createRequest: etcdserverpb.WatchCreateRequest.create(all) }));
    });
    return node;
  }

  private put(key: string) {
    return this.call(Put, Put.request.create({ key: utf8ToBytes(key), value: utf8ToBytes(name) }));
  }

  /** Repeats a request until the leader has processed it. */
  private async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
  ): Promise<{ readonly node: SimulatedNode; readonly response: Response }> {
    for (;;) {
      const node = this.model.cluster.leader();
      const outcome = node && (await this.rpc.call(node, method, request, { timeoutMs: 1_000 }));
      if (node !== undefined && outcome?.kind === 'ok') return { node, response: outcome.response };
      await this.delay(pollMs);
    }
  }
}
