import { CleanupStack, messageOf } from '@quorate/base';
import { MetricsRegistry } from '@quorate/telemetry';
import { GuardedDisk } from '../log/guarded-disk.ts';
import type {
  AddMemberOptions,
  Applied,
  CallOptions,
  NodeId,
  ProposeOptions,
  Replica,
  ReplicaEvent,
  ReplicaStatus,
  Role,
  SnapshotInfo,
} from './api.ts';
import { AppliedEvents } from './applied-events.ts';
import { writeBackup } from './backup-file.ts';
import { checkAddMemberOptions, checkCallOptions, checkProposeOptions } from './call-options.ts';
import { type Call, Calls } from './calls/calls.ts';
import { whenReadable } from './calls/when-readable.ts';
import { startingHandler } from './cluster/description.ts';
import { Contacts } from './contacts.ts';
import type { CommandKey } from './format/entries.ts';
import { type Item, jsonItem } from './format/items.ts';
import { decodeValue, encodeValue } from './format/values.ts';
import type { NodeContext, NodeDeps } from './node-context.ts';
import { renamed, setStatusGauges } from './node-metrics.ts';
import { NodeParts } from './node-parts.ts';
import { openFiles } from './open-files.ts';
import { invalid, ReplicaError, withCode } from './replica-error.ts';
import { checkId, checkType, checkUrl, type Settings } from './settings.ts';
import { commandDigest } from './state/state-digest.ts';
import { StatusEvents } from './status-events.ts';
import { userDepsOf } from './user-deps.ts';

const foundingPollMs = 10;
const noOptions = {};
const addMemberTimeoutMs = 300_000;

/** A node as its user sees it: checks the arguments of calls, and starts and stops the parts. */
export class ReplicaNode implements Replica {
  private readonly context: NodeContext;
  private readonly registry = new MetricsRegistry();
  private readonly opened = new CleanupStack();
  private readonly events = new StatusEvents(() => this.status());
  private readonly appliedEvents: AppliedEvents;
  private readonly calls: Calls;
  /** It is set once the files are open, and so before the user has this object. */
  private parts!: NodeParts;
  private opening: Promise<void> | undefined;
  private isStarted = false;
  /** Why the node has stopped. */
  private reason: ReplicaError | undefined;
  private closed: Promise<void> | undefined;

  private constructor(environment: NodeDeps, settings: Settings) {
    const deps = { ...environment, disk: new GuardedDisk(environment.disk) };
    const { clock } = deps;
    const user = userDepsOf(deps, settings, () => {
      if (this.reason !== undefined) throw this.reason;
    });
    const fail = (error: unknown) => this.fail(error);
    this.context = { deps, settings, user, metrics: renamed(this.registry), contacts: new Contacts(), fail };
    this.appliedEvents = new AppliedEvents(settings.codec);
    this.calls = new Calls(clock, () => this.parts.monitor.explain());
  }

  /** Resolves when the machine has the state of the directory. It does not wait for a leader. */
  static async open(deps: NodeDeps, settings: Settings, { timeoutMs, signal }: CallOptions = {}): Promise<ReplicaNode> {
    const node = new ReplicaNode(deps, settings);
    try {
      const call = node.calls.begin<void>({ timeoutMs: timeoutMs ?? Number.POSITIVE_INFINITY, signal });
      call.waitsFor = 'the node still looks for its cluster, reads its directory, or waits for machine.restore';
      node.opening = node.start().then(() => call.resolve(), node.context.fail);
      await call.promise;
      node.context.user.checkRunning();
      node.isStarted = true;
      return node;
    } catch (error) {
      await node.halt(error as ReplicaError);
      throw error;
    }
  }

  private async start(): Promise<void> {
    const { context } = this;
    context.deps.sockets.serve(startingHandler(context.contacts));
    const files = await openFiles(context, this.opened);
    context.user.checkRunning();
    this.parts = new NodeParts(context, files, () => this.events.update(), this.appliedEvents);
    await this.parts.start();
  }

  propose(value: unknown, options: ProposeOptions = noOptions): Promise<unknown> {
    try {
      if (options !== noOptions) checkProposeOptions(options);
      const command = this.encode(value);
      const client = this.keyOf(command, options);
      const call = this.calls.begin(options);
      this.parts.commands.add({ call, command, client });
      return call.promise;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  private encode(value: unknown): Item {
    const { codec, commandBytesMax } = this.context.settings;
    let command: Item;
    try {
      command = encodeValue(codec, value, 'command');
    } catch (cause) {
      throw new ReplicaError('replica/invalid-argument', `the command cannot be encoded: ${messageOf(cause)}`, {
        cause,
      });
    }
    const { length } = command.bytes;
    if (length <= commandBytesMax) return command;
    throw new ReplicaError(
      'replica/too-large',
      `the command has ${length} bytes, and commandBytesMax is ${commandBytesMax}`,
    );
  }

  private keyOf(command: Item, { clientId, sequence = 1 }: ProposeOptions): Item | undefined {
    if (clientId === undefined) return undefined;
    try {
      const digest = commandDigest(decodeValue(this.context.settings.codec, command, 'command'), command.bytes);
      return jsonItem([clientId, sequence, digest] satisfies CommandKey);
    } catch (cause) {
      throw new ReplicaError('replica/invalid-argument', `the command cannot be decoded: ${messageOf(cause)}`, {
        cause,
      });
    }
  }

  async read<Value>(read: () => Value, options: CallOptions = noOptions): Promise<Awaited<Value>> {
    checkType('the first argument of read', read, 'function');
    return await this.call<Value>(options, (call) => this.runRead(call, read));
  }

  /** The initial state of a founder may differ from that of the others, until the cluster has an instance. */
  private runRead<Value>(call: Call<Value>, read: () => Value): void {
    whenReadable(this.parts.loop, call, () => {
      if (this.parts.state.cluster.instance !== undefined) call.resolve(read());
      else this.context.deps.clock.setTimer(foundingPollMs, () => call.isOver || this.runRead(call, read));
    });
  }

  async addMember(id: NodeId, url: string, options: AddMemberOptions = noOptions): Promise<void> {
    checkAddMemberOptions(options);
    const { learner = false, timeoutMs = addMemberTimeoutMs, signal } = options;
    const address = { id: checkId(id), url: checkUrl(url, this.context.settings.hasTls) };
    return this.call({ timeoutMs, signal }, (call) => this.parts.changes.add(call, address, learner));
  }

  async removeMember(id: NodeId, options: CallOptions = noOptions): Promise<void> {
    const checked = checkId(id);
    return this.call(options, (call) => this.parts.changes.remove(call, checked));
  }

  async transferLeadership(id: NodeId, options: CallOptions = noOptions): Promise<void> {
    const checked = checkId(id);
    return this.call(options, (call) => this.parts.changes.transferLeadership(call, checked));
  }

  async backup(path: string, options: CallOptions = noOptions): Promise<SnapshotInfo> {
    if (typeof path !== 'string' || path === '')
      throw invalid('the first argument of backup must be the path of a file');
    await this.read(() => {}, options);
    return writeBackup(this.context, this.parts, path, options.signal);
  }

  private async call<Value>(options: CallOptions, run: (call: Call<Value>) => void): Promise<Value> {
    checkCallOptions(options);
    const call = this.calls.begin<Value>(options);
    run(call);
    return call.promise;
  }

  status(): ReplicaStatus {
    const { state, loop, snapshotter, changes } = this.parts;
    const { membership, position, version } = state.cluster;
    return {
      id: this.context.settings.id,
      role: this.role(),
      leader: this.reason === undefined ? membership.withRaftId(loop.leader)?.id : undefined,
      instance: state.cluster.instance,
      term: loop.term,
      position,
      version,
      isRestoring: state.isRestoring,
      commitIndex: loop.committedIndex,
      appliedIndex: state.appliedIndex,
      snapshotIndex: snapshotter.index,
      lastEntry: this.parts.lastEntry(),
      members: membership.current.map(({ id, url, stage }) => ({
        id,
        url,
        isLearner: stage !== 'voter',
        isConnected: changes.isConnected(id),
      })),
    };
  }

  private role(): Role {
    const { state, loop, guard } = this.parts;
    const stage = state.cluster.membership.get(this.context.settings.id)?.stage;
    if (stage === 'removed' || this.reason?.code === 'replica/removed') return 'removed';
    if (this.reason !== undefined) return 'stopped';
    if (guard.isRecovering) return 'recovering';
    if (loop.isEstablishedLeader) return 'leader';
    if (stage === undefined) return 'joining';
    return stage === 'voter' ? 'follower' : 'learner';
  }

  metrics(): string {
    setStatusGauges(this.registry, this.status(), this.calls.size);
    return this.registry.expose();
  }

  on(event: ReplicaEvent, listener: (status: ReplicaStatus) => void): () => void;
  on(event: 'applied', listener: (applied: Applied) => void): () => void;
  on(
    event: ReplicaEvent | 'applied',
    listener: ((status: ReplicaStatus) => void) & ((applied: Applied) => void),
  ): () => void {
    return event === 'applied' ? this.appliedEvents.on(listener) : this.events.on(event, listener);
  }

  async stop(options: CallOptions = noOptions): Promise<void> {
    checkCallOptions(options);
    const limits = { timeoutMs: options.timeoutMs ?? this.context.settings.electionMs, signal: options.signal };
    // After a failed transfer the others hold an election.
    await this.call<void>(limits, (call) => this.parts.changes.resign(call)).catch(() => {});
    await this.halt(new ReplicaError('replica/stopped', 'the replica has stopped'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private fail(cause: unknown): void {
    if (this.reason !== undefined) return;
    const { logger, onFatal } = this.context.deps;
    const error = withCode('replica/storage', cause);
    const closed = this.halt(error);
    if (!this.isStarted) return;
    if (error.code === 'replica/removed') logger.warn(error.message);
    else void closed.then(() => onFatal(error));
  }

  /** Ends all work at once. Resolves when everything is closed. */
  private halt(reason: ReplicaError): Promise<void> {
    this.closed ??= this.close(reason);
    return this.closed;
  }

  private async close(reason: ReplicaError): Promise<void> {
    const { sockets, logger, releaseMachine } = this.context.deps;
    const { waits } = this.context.user;
    this.reason = reason;
    this.calls.failAll(reason);
    waits.stop(reason);
    this.events.update();
    // The directory stays locked until nothing can write to it.
    await Promise.allSettled([(this.parts as NodeParts | undefined)?.stop(), sockets.close(), this.opening]);
    await this.opened.closeAll((error) => logger.warn('failed to close a file', { error: messageOf(error) }));
    if (waits.restoring === undefined) releaseMachine?.();
    else void waits.restoring.then(releaseMachine);
  }
}
