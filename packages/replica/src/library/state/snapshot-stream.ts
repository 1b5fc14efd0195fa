import { type Clock, type Disk, type Logger, messageOf, Slice, type SliceScheduler, type Timer } from '@quorate/base';
import type { Codec, Machine, SnapshotInfo } from '../api.ts';
import { FrameWriter, readFrames } from '../format/frames.ts';
import { type Item, itemHeaderBytes, jsonItem, parseJson, readItem } from '../format/items.ts';
import { decodeValue, encodeValue, viewValue } from '../format/values.ts';
import type { MachineWaits } from '../machine-waits.ts';
import { ReplicaError } from '../replica-error.ts';
import { ClusterState } from './cluster-state.ts';
import { type AnyIterator, isIsolated, isThenable, LiveRecords, recordsOf } from './snapshot-records.ts';
import { StateDigest } from './state-digest.ts';

export interface SnapshotDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly slices: SliceScheduler;
  readonly logger: Logger;
  readonly machine: Machine;
  /** The version of the machine. */
  readonly version: number;
  readonly codec: Codec;
  /** It throws once the node stops, which ends long work. */
  readonly checkRunning: () => void;
  readonly waits: MachineWaits;
  /** These open snapshots still read the state of the machine, so the state must not change. */
  readonly liveRecords: Set<LiveRecords>;
  /** Returns the instance that the machine stores with this state. */
  readonly instanceOf: (cluster: ClusterState) => string;
}

/** The items of a snapshot are those of {@link ClusterState}, this word as JSON, and the machine's value or records. */
type Form = 'value' | 'records';

/** A receiver gives up when it gets nothing for long, so the records of a slow machine do not wait for a full frame. */
const frameDelayMs = 500;
const slowRecordMs = 5_000;

export const infoOf = ({ position, version }: ClusterState): SnapshotInfo => ({ position, version });

function machineError(method: string, cause: unknown): ReplicaError {
  if (cause instanceof ReplicaError) return cause;
  return new ReplicaError('replica/machine', `machine.${method} has failed: ${messageOf(cause)}`, { cause });
}

/** The state at the time of the constructor, which can be read once, while later commands are applied. */
export class SnapshotStream {
  /** The size of the chunks so far. */
  bytes = 0;
  private readonly deps: SnapshotDeps;
  private readonly headItems: Iterable<Item>;
  private readonly form: Form;
  private readonly value: Item | undefined;
  private readonly records: AnyIterator | undefined;
  private readonly live: LiveRecords | undefined;
  private waitingSinceMs = Infinity;
  private slowTimer: Timer | undefined;
  private readonly first: ReturnType<AnyIterator['next']> | undefined;

  /** @throws ReplicaError replica/machine */
  constructor(deps: SnapshotDeps, cluster: ClusterState) {
    this.deps = deps;
    try {
      const snapshot = deps.machine.snapshot(infoOf(cluster));
      this.records = recordsOf(snapshot);
      // A generator runs up to its first record now, so that it can copy the state.
      this.first = this.records?.next();
      if (isThenable(this.first)) this.first.then(undefined, () => {});
      this.form = this.records === undefined ? 'value' : 'records';
      this.value = this.form === 'value' ? encodeValue(deps.codec, snapshot, 'snapshot') : undefined;
      this.headItems = cluster.toItems();
      if (this.records === undefined || isThenable(this.first) || isIsolated(deps.machine, snapshot as object)) return;
      this.live = new LiveRecords(deps.codec, this.records as Iterator<unknown>, this.first as IteratorResult<unknown>);
      deps.liveRecords.add(this.live);
    } catch (error) {
      throw machineError('snapshot', error);
    }
  }

  /** Yields views that are valid until the next one is requested. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const { clock, checkRunning } = this.deps;
    const frames = new FrameWriter();
    let takenMs = clock.nowMs();
    const take = () => {
      checkRunning();
      const frame = frames.take();
      this.bytes += frame.length;
      takenMs = clock.nowMs();
      return frame;
    };
    for (const items of [this.headItems, [jsonItem(this.form)]]) {
      for (const item of items) {
        frames.add(item);
        if (frames.isFull) yield take();
      }
    }
    const add = (item: Item) => {
      frames.add(item);
      return frames.isFull || clock.nowMs() - takenMs > frameDelayMs;
    };
    for await (const _ of this.visitItems(add)) yield take();
    if (!frames.isEmpty) yield take();
    yield take();
  }

  /** Returns a number that is equal for equal states, whatever the order of their records. */
  async digest(): Promise<number> {
    const { codec, checkRunning } = this.deps;
    const digest = new StateDigest();
    const add = (item: Item) => {
      checkRunning();
      digest.add(decodeValue(codec, item, 'snapshot'));
      return false;
    };
    await this.visitItems(add).next();
    return digest.value;
  }

  /**
   * Visits the items of the machine in slices. It yields only when `visit` returns true, because a promise for each
   * item would be slow.
   */
  private async *visitItems(visit: (item: Item) => boolean): AsyncGenerator<void> {
    const { clock, slices, codec, checkRunning } = this.deps;
    try {
      if (this.value !== undefined && visit(this.value)) yield;
      let slice = new Slice(clock, 0);
      if (this.live !== undefined) {
        for (let item = this.live.next(); item !== undefined; item = this.live.next()) {
          if (visit(item)) yield;
          // The copy gets all the time, because commands wait for it.
          for (let isOver = slice.isOver(); isOver; isOver = this.live.isDetaching) {
            slice = await slices.next();
            checkRunning();
          }
        }
        return;
      }
      for (let next = this.first; next !== undefined; next = this.records?.next()) {
        const { done, value } = isThenable(next) ? await this.waitFor(next) : next;
        if (done) break;
        if (visit(viewValue(codec, value, 'snapshot'))) yield;
        if (slice.isOver()) slice = await slices.next();
      }
    } catch (error) {
      throw machineError('snapshot', error);
    }
  }

  private waitFor<Value>(record: PromiseLike<Value>): Promise<Value> {
    const { clock, logger, waits } = this.deps;
    this.waitingSinceMs = clock.nowMs();
    const check = () => {
      const waitedMs = clock.nowMs() - this.waitingSinceMs;
      if (waitedMs < slowRecordMs) this.slowTimer = clock.setTimer(slowRecordMs - Math.max(0, waitedMs), check);
      else logger.warn('machine.snapshot has given no record for 5 seconds; a node that needs it waits for 10 minutes');
    };
    this.slowTimer ??= clock.setTimer(slowRecordMs, check);
    return waits.wait(record).finally(() => {
      this.waitingSinceMs = Infinity;
    });
  }

  /** Lets the machine release what it holds for the records. */
  close(): void {
    this.slowTimer?.cancel();
    if (this.live !== undefined) this.deps.liveRecords.delete(this.live);
    this.live?.close();
    (async () => this.records?.return?.())().catch(() => {});
  }
}

/** Reads all frames of a file. @throws ReplicaError replica/storage */
export async function verifySnapshot({ disk, checkRunning }: SnapshotDeps, path: string): Promise<void> {
  const file = await disk.open(path);
  try {
    for await (const _ of readFrames(file)) checkRunning();
  } finally {
    await file.close();
  }
}

/** Returns the instance of the cluster that has written a snapshot file. */
export async function instanceOfSnapshot({ disk }: SnapshotDeps, path: string): Promise<string | undefined> {
  const file = await disk.open(path);
  try {
    const { value: frame } = await readFrames(file).next();
    return ClusterState.instanceIn(readItem(frame, 0));
  } finally {
    await file.close();
  }
}

export interface RestoredSnapshot {
  readonly cluster: ClusterState;
  /** The size of the file. */
  readonly bytes: number;
}

/**
 * Reads a snapshot file.
 * @param wantsRestore gets the state of the library, and tells whether the machine is restored
 * @param digest gets the values of the machine
 */
export async function restoreSnapshot(
  deps: SnapshotDeps,
  path: string,
  wantsRestore: (cluster: ClusterState) => boolean,
  digest?: StateDigest,
): Promise<RestoredSnapshot> {
  const file = await deps.disk.open(path);
  try {
    const items = readItems(deps, readFrames(file));
    const next = async () => (await items.next()).value as Item;
    const cluster = await ClusterState.fromItems(next);
    checkVersion(deps, cluster.version);
    if (wantsRestore(cluster))
      await restoreMachine(deps, parseJson<Form>((await next()).bytes), items, { cluster, digest });
    return { cluster, bytes: file.size() };
  } finally {
    await file.close();
  }
}

/** @throws ReplicaError replica/version */
export function checkVersion({ version }: Pick<SnapshotDeps, 'version'>, used: number): void {
  if (used <= version) return;
  throw new ReplicaError(
    'replica/version',
    `the cluster uses version ${used} of the machine, but this node has only version ${version}. Start it with the newer program.`,
  );
}

async function* readItems(
  { slices, checkRunning }: SnapshotDeps,
  frames: AsyncIterable<Uint8Array>,
): AsyncGenerator<Item> {
  let slice = await slices.next();
  for await (const frame of frames) {
    for (let position = 0; position < frame.length;) {
      if (slice.isOver()) slice = await slices.next();
      checkRunning();
      const item = readItem(frame, position);
      position += itemHeaderBytes + item.bytes.length;
      yield item;
    }
  }
}

async function restoreMachine(
  { machine, codec, waits, instanceOf }: SnapshotDeps,
  form: Form,
  items: AsyncIterable<Item>,
  { cluster, digest }: { readonly cluster: ClusterState; readonly digest: StateDigest | undefined },
): Promise<void> {
  const info = { ...infoOf(cluster), instance: instanceOf(cluster) };
  let isComplete = false;
  async function* records(): AsyncGenerator<unknown> {
    for await (const item of items) {
      const value = decodeValue(codec, item, 'snapshot');
      digest?.add(value);
      yield value;
    }
    isComplete = true;
  }
  try {
    if (form === 'records') await waits.waitForRestore(machine.restore(records(), info));
    else for await (const value of records()) await waits.waitForRestore(machine.restore(value, info));
    if (!isComplete) throw new Error('it has ended before the last record; read all of them with `for await`');
  } catch (error) {
    throw machineError('restore', error);
  }
}
