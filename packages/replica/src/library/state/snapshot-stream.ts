import { type Clock, type Disk, messageOf, Slice, type SliceScheduler } from '@quorate/base';
import type { Codec, Machine } from '../api.ts';
import { FrameWriter, readFrames } from '../format/frames.ts';
import { type Item, itemHeaderBytes, jsonItem, parseJson, readItem } from '../format/items.ts';
import { decodeValue, encodeValue, viewValue } from '../format/values.ts';
import type { MachineWaits } from '../machine-waits.ts';
import { ReplicaError } from '../replica-error.ts';
import { ClusterState } from './cluster-state.ts';

export interface SnapshotDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly slices: SliceScheduler;
  readonly machine: Machine;
  readonly codec: Codec;
  /** It throws once the node stops, which ends long work. */
  readonly checkRunning: () => void;
  readonly waits: MachineWaits;
}

/** The items of a snapshot are those of {@link ClusterState}, this word as JSON, and the machine's value or records. */
type Form = 'value' | 'records';

type AnyIterator = Iterator<unknown> | AsyncIterator<unknown>;

/** A receiver gives up when it gets nothing for some seconds, so the records of a slow machine do not wait for a full frame. */
const frameDelayMs = 500;

export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';

function machineError(method: string, cause: unknown): ReplicaError {
  if (cause instanceof ReplicaError) return cause;
  return new ReplicaError('replica/machine', `machine.${method} has failed: ${messageOf(cause)}`, { cause });
}

/** Returns undefined for a snapshot that is one value. */
export function recordsOf(snapshot: unknown): AnyIterator | undefined {
  if (isThenable(snapshot))
    throw new TypeError('it must not return a promise; for slow work it can return an async generator');
  if (typeof snapshot !== 'object' || snapshot === null) return undefined;
  if (Symbol.asyncIterator in snapshot) return (snapshot as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  if (typeof (snapshot as AnyIterator).next !== 'function') return undefined;
  // The iterators of collections would show later changes.
  const isLive = /^\[object (Map|Set|Array) Iterator]$/.test(Object.prototype.toString.call(snapshot));
  return isLive ? [...(snapshot as Iterable<unknown>)].values() : (snapshot as AnyIterator);
}

/** The state at the time of the constructor, which can be read once, while later commands are applied. */
export class SnapshotStream {
  /** The size of the chunks so far. */
  bytes = 0;
  private readonly deps: SnapshotDeps;
  private readonly fixedItems: readonly Iterable<Item>[];
  private readonly records: AnyIterator | undefined;
  private readonly first: ReturnType<AnyIterator['next']> | undefined;

  /** @throws ReplicaError replica/machine */
  constructor(deps: SnapshotDeps, cluster: ClusterState) {
    this.deps = deps;
    try {
      const snapshot = deps.machine.snapshot();
      this.records = recordsOf(snapshot);
      // A generator runs up to its first record now, so that it can copy the state.
      this.first = this.records?.next();
      if (isThenable(this.first)) this.first.then(undefined, () => {});
      const form: Form = this.records === undefined ? 'value' : 'records';
      const value = form === 'value' ? [encodeValue(deps.codec, snapshot, 'snapshot')] : [];
      this.fixedItems = [cluster.toItems(), [jsonItem(form), ...value]];
    } catch (error) {
      throw machineError('snapshot', error);
    }
  }

  /** Yields views that are valid until the next one is requested. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const { clock, slices, codec, checkRunning, waits } = this.deps;
    const frames = new FrameWriter();
    let takenMs = clock.nowMs();
    const take = () => {
      checkRunning();
      const frame = frames.take();
      this.bytes += frame.length;
      takenMs = clock.nowMs();
      return frame;
    };
    for (const items of this.fixedItems) {
      for (const item of items) {
        frames.add(item);
        if (frames.isFull) yield take();
      }
    }
    try {
      let slice = new Slice(clock, 0);
      for (let next = this.first; next !== undefined; next = this.records?.next()) {
        const { done, value } = isThenable(next) ? await waits.wait(next) : next;
        if (done) break;
        frames.add(viewValue(codec, value, 'snapshot'));
        const nowMs = clock.nowMs();
        if (frames.isFull || nowMs - takenMs > frameDelayMs) yield take();
        if (nowMs >= slice.endMs) slice = await slices.next();
      }
    } catch (error) {
      throw machineError('snapshot', error);
    }
    if (!frames.isEmpty) yield take();
    yield take();
  }

  /** Lets the machine release what it holds for the records. */
  close(): void {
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

/** Restores the machine from a file. @returns the rest of the state, and the size of the file */
export async function restoreSnapshot(
  deps: SnapshotDeps,
  path: string,
): Promise<{ cluster: ClusterState; bytes: number }> {
  const file = await deps.disk.open(path);
  try {
    const items = readItems(deps, readFrames(file));
    const next = async () => (await items.next()).value as Item;
    const cluster = await ClusterState.fromItems(next);
    await restoreMachine(deps, parseJson<Form>((await next()).bytes), items);
    return { cluster, bytes: file.size() };
  } finally {
    await file.close();
  }
}

async function* readItems(
  { slices, checkRunning }: SnapshotDeps,
  frames: AsyncIterable<Uint8Array>,
): AsyncGenerator<Item> {
  let slice = await slices.next();
  for await (const frame of frames) {
    for (let position = 0; position < frame.length; ) {
      if (slice.isOver()) slice = await slices.next();
      checkRunning();
      const item = readItem(frame, position);
      position += itemHeaderBytes + item.bytes.length;
      yield item;
    }
  }
}

async function restoreMachine(
  { machine, codec, waits }: SnapshotDeps,
  form: Form,
  items: AsyncIterable<Item>,
): Promise<void> {
  let isComplete = false;
  async function* records(): AsyncGenerator<unknown> {
    for await (const item of items) yield decodeValue(codec, item, 'snapshot');
    isComplete = true;
  }
  try {
    if (form === 'records') await waits.waitForRestore(machine.restore(records()));
    else for await (const value of records()) await waits.waitForRestore(machine.restore(value));
    if (!isComplete) throw new Error('it has ended before the last record; read all of them with `for await`');
  } catch (error) {
    throw machineError('restore', error);
  }
}
