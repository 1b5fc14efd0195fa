import { etcdserverpb, mayBeSameHistory } from '@quorate/api';
import { backoffMs, equalBytes, latin1FromBytes } from '@quorate/base';
import { nodeClock, sleep } from '@quorate/base/node';
import { bytes, ClusterReplacedError, type KeyEvent, type Watch } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { isLeaseMissing, isTooLarge } from '../transfer/cluster.ts';
import { MirroredLeases } from './mirrored-leases.ts';
import { readHistory } from './plan-start.ts';
import type { Destination, Position } from './position.ts';
import { type Change, isMirrored, pairsOf, renamed, type Sides, withoutTimeout } from './sides.ts';

const { PutRequest, DeleteRangeRequest, RequestOp } = etcdserverpb;

/** The copy of the existing keys ends a transaction at this size. */
const batchBytesMax = 256 * 1024;
/** A transaction is repeated this often with new leases, because its leases have ended. */
const leaseRetriesMax = 3;
const tickMs = 1_000;
/**
 * Without changes to copy, the pause between two writes of the position grows to this time. Such a write may itself
 * advance the source, as with a mirror in each direction.
 */
const idleMsMax = 30_000;

interface CopierDeps {
  readonly sides: Sides;
  readonly destination: Destination;
  readonly onCopied: (keys: number) => void;
}

function changeOf({ key, keyBytes, current, revision }: KeyEvent<Uint8Array>): Change {
  const lease = current?.lease ?? 0n;
  return { key: keyBytes ?? Buffer.from(key), value: current?.value, lease, modRevision: revision };
}

function advance(position: Position, revision: number, events: readonly KeyEvent<Uint8Array>[] = []): Position {
  let { keys, lastPut } = position;
  for (const event of events) {
    const key = latin1FromBytes(changeOf(event).key);
    if (keys !== undefined) keys += event.type === 'delete' ? -1 : Number(event.current.version === 1);
    if (event.type === 'put') lastPut = { key, revision };
    else if (key === lastPut?.key) lastPut = undefined;
  }
  return { ...position, source: { ...position.source, revision }, keys, lastPut };
}

/** Copies the keys that the destination lacks at a position, and then all changes after it. */
export class Copier {
  private readonly deps: CopierDeps;
  private readonly operationsMax: number;
  private readonly leases: MirroredLeases;
  private readonly failure = Promise.withResolvers<never>();
  /** It is ahead of the stored position while the source changes only other keys. */
  private position: Position;
  private idleWrites = 0;
  /** The watch and the repairs write one after the other, so that an older value never replaces a newer one. */
  private lastWrite: Promise<unknown> = Promise.resolve();

  constructor(deps: CopierDeps, { position, operationsMax }: { position: Position; operationsMax: number }) {
    this.deps = deps;
    this.position = position;
    this.operationsMax = operationsMax;
    this.leases = new MirroredLeases({
      source: deps.sides.source.client,
      target: deps.sides.target.client,
      repair: (keys) => this.repair(keys),
      onError: (error) => this.failure.reject(error),
    });
  }

  /** Ends only with an error. The caller then aborts the signal. @param stale keys of the destination to delete */
  async run(stale: readonly Uint8Array[], signal: AbortSignal): Promise<never> {
    const { destination, sides } = this.deps;
    // The old position stays until the stale keys are gone, so that the next start finds the rest after a crash.
    const old = destination.position;
    const deletes = stale.map((key) => renamed(key, sides.target, sides.source));
    if (deletes.length > 0) {
      await destination.commit([], old);
      const changes = deletes.map((key) => ({ key, value: undefined, lease: 0n, modRevision: 0 }));
      await this.write(changes, old);
    }
    await destination.commit([], this.position);
    this.leases.run(signal).catch(this.failure.reject);
    return Promise.race([this.copyMissing().then(() => this.follow(signal)), this.failure.promise]);
  }

  private async copyMissing(): Promise<void> {
    const { source, firstRevision, copiedFrom } = this.position;
    let batch: Change[] = [];
    let size = 0;
    const flush = async () => {
      await this.inTurn(() => this.write(batch, this.position));
      [batch, size] = [[], 0];
    };
    for await (const [original, copy] of pairsOf(this.deps.sides)) {
      // The watch delivers the later changes.
      if (original === undefined || original.modRevision > source.revision) continue;
      const { key, value, lease, modRevision } = original;
      if (modRevision > (this.position.lastPut?.revision ?? 0))
        this.position = { ...this.position, lastPut: { key: latin1FromBytes(key), revision: modRevision } };
      const isEqual = copy !== undefined && equalBytes(copy.value, value);
      // With `--rev`, the mirror copies no earlier key. But it keeps those alive that an earlier run has copied.
      const wasCopied = copy === undefined ? modRevision >= copiedFrom : isEqual && copy.lease !== 0n;
      if (modRevision < firstRevision && (lease === 0n || !wasCopied)) continue;
      // A key with a lease needs a lease that this run renews.
      if (isEqual && lease === 0n && copy.lease === 0n) this.deps.onCopied(1);
      else {
        size += key.length + value.length;
        if (batch.push(original) >= this.operationsMax - 1 || size >= batchBytesMax) await flush();
      }
    }
    await flush();
  }

  private async follow(signal: AbortSignal): Promise<never> {
    const { sides } = this.deps;
    const { client, prefix } = sides.source;
    const history = this.position.source;
    const watch = client.withValues(bytes).watch({ prefix }, { fromRevision: history.revision + 1, signal });
    this.tick(watch, signal).catch(this.failure.reject);
    let confirmedRevision = history.instance === undefined ? Infinity : history.revision;
    for await (const { events, revision } of watch.batches()) {
      // A watch that has missed nothing outlives a restore, but the position must name the history of its revision.
      const current = revision > confirmedRevision && !watch.isInterrupted && (await readHistory(sides.source));
      if (current && !mayBeSameHistory(history, current)) throw new ClusterReplacedError();
      if (current) confirmedRevision = current.revision ?? revision;
      await this.inTurn(async () => {
        for (const [changedAt, group] of Map.groupBy(events, (event) => event.revision)) {
          const next = advance(this.position, changedAt, group);
          const changes = group.map(changeOf).filter((change) => isMirrored(sides, change));
          if (changes.length > 0) await this.write(changes, next, this.position);
          this.position = next;
        }
        this.position = advance(this.position, revision);
      });
    }
    throw new ExitError(exitCodes.failure, 'the watch has ended');
  }

  /** Advances the stored position without events, and notices a restore of an idle destination. */
  private async tick(watch: Watch<unknown>, signal: AbortSignal): Promise<void> {
    const { destination } = this.deps;
    for (let savedMs = -Infinity; !signal.aborted; await sleep(tickMs, signal)) {
      watch.requestProgress();
      await this.inTurn(() => {
        const isDue = nodeClock.nowMs() - savedMs >= backoffMs(tickMs, this.idleWrites, idleMsMax);
        if (!isDue || destination.position?.source.revision === this.position.source.revision)
          return destination.verify();
        savedMs = nodeClock.nowMs();
        this.idleWrites++;
        return destination.commit([], this.position);
      });
    }
  }

  /** Reads keys from the source again, and writes those that the watch will not deliver. */
  private async repair(keys: readonly Uint8Array[]): Promise<void> {
    const source = this.deps.sides.source.client.withValues(bytes);
    for (const key of keys) {
      await this.inTurn(async () => {
        const { value, lease = 0n, modRevision = Infinity } = (await source.get(key, withoutTimeout)) ?? {};
        const { position } = this;
        if (modRevision <= position.source.revision) await this.write([{ key, value, lease, modRevision }], position);
      });
    }
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.lastWrite.then(work);
    this.lastWrite = result.catch(() => {});
    return result;
  }

  /**
   * Writes the changes in one transaction, or in several if the destination does not accept so many.
   * @param previous the position that is stored with all parts but the last
   */
  private async write(changes: readonly Change[], next: Position | undefined, previous = next): Promise<void> {
    try {
      if (changes.length <= this.operationsMax) return await this.commit(changes, next);
    } catch (error) {
      if (changes.length <= 1 || !isTooLarge(error)) throw error;
    }
    const size = Math.max(1, Math.min(this.operationsMax - 1, Math.ceil(changes.length / 2)));
    for (let start = 0; start < changes.length; start += size)
      await this.write(changes.slice(start, start + size), start + size < changes.length ? previous : next, previous);
  }

  private async commit(changes: readonly Change[], position: Position | undefined): Promise<void> {
    const { source, target } = this.deps.sides;
    for (let retries = 0; ; retries++) {
      const operations: etcdserverpb.RequestOp[] = [];
      for (const { key: name, value, lease: original } of changes) {
        const [key, lease] = [renamed(name, source, target), await this.leases.attach(name, original)];
        operations.push(
          value === undefined
            ? RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
            : RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) }),
        );
      }
      try {
        await this.deps.destination.commit(operations, position);
        this.deps.onCopied(changes.length);
        this.idleWrites = 0;
        return;
      } catch (error) {
        if (!isLeaseMissing(error) || retries === leaseRetriesMax) throw error;
        this.repair(await this.leases.dropEnded(changes.map(({ lease }) => lease))).catch(this.failure.reject);
      }
    }
  }
}
