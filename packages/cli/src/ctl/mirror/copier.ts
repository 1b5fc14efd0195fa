import { etcdserverpb, services } from '@quorate/api';
import { equalBytes, latin1FromBytes } from '@quorate/base';
import { bytes, type KeyEvent } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import type { Session } from '../session.ts';
import { isLeaseMissing } from '../transfer/cluster.ts';
import { keyPairs } from '../transfer/key-pairs.ts';
import { MirroredLeases } from './mirrored-leases.ts';
import { planStart, readable, readHead } from './plan-start.ts';
import { type Entry, entriesOf, renamed, type Sides, withoutTimeout } from './sides.ts';
import type { WrittenKeys } from './written-keys.ts';

const { Txn } = services.KV.methods;
const { Compare, PutRequest, DeleteRangeRequest, RequestOp } = etcdserverpb;

/** The state file is synced once for this many keys of the first copy, or for this size of their values. */
const batchKeysMax = 500;
const batchBytesMax = 4 * 1024 * 1024;
/** A transaction is repeated this often with new leases, because its leases have ended. */
const leaseRetriesMax = 3;

/** A change of a key of the source. A delete has no value. */
type Change = Omit<Entry, 'value'> & { readonly value: Uint8Array | undefined };

function changeOf({ key, keyBytes, current, revision }: KeyEvent<Uint8Array>): Change {
  const lease = current?.lease ?? 0n;
  return { key: keyBytes ?? Buffer.from(key), value: current?.value, lease, modRevision: revision };
}

/** Copies the keys of the source to the destination, and then all changes. */
export class Copier {
  total = 0;
  private readonly session: Session;
  private readonly sides: Sides;
  private readonly written: WrittenKeys;
  private readonly leases: MirroredLeases;
  private readonly failure = Promise.withResolvers<never>();
  /** The destination gets the changes after this revision from the watch. */
  private revision = 0;
  /** The watch and the repairs write one after the other, so that an older value never replaces a newer one. */
  private lastWrite: Promise<unknown> = Promise.resolve();

  constructor(session: Session, sides: Sides, written: WrittenKeys) {
    this.session = session;
    this.sides = sides;
    this.written = written;
    this.leases = new MirroredLeases({
      source: sides.source.client,
      target: sides.target.client,
      repair: (keys) => this.repair(keys),
      onError: (error) => this.failure.reject(error),
    });
  }

  /** Ends only with an error. */
  async run(): Promise<never> {
    const ending = new AbortController();
    this.leases.run(ending.signal).catch(this.failure.reject);
    return Promise.race([this.copy(), this.failure.promise]).finally(() => ending.abort());
  }

  private async copy(): Promise<never> {
    const { client, prefix } = this.sides.source;
    const firstRevision = this.session.flags.integer('rev');
    await (firstRevision <= 1 ? this.copyAll() : this.resume(firstRevision - 1));
    const watch = client.withValues(bytes).watch({ prefix }, { fromRevision: this.revision + 1 });
    for await (const { events } of watch.batches()) {
      await this.inTurn(async () => {
        await this.write(events.map(changeOf));
        this.revision = events.at(-1)?.revision ?? this.revision;
      });
    }
    throw new ExitError(exitCodes.failure, 'the watch has ended');
  }

  private async copyAll(): Promise<void> {
    const { session, sides, written } = this;
    const { revision, instance, isSameSource, stale, shared } = await planStart(session, sides, written);
    this.revision = revision;
    for (const { key, modRevision } of stale) {
      // A key that a client has written meanwhile is no longer that of the mirror.
      const compare = [Compare.create({ key, target: etcdserverpb.CompareTarget.MOD, modRevision })];
      const success = [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })];
      await session.tryCall(sides.target.client, Txn, Txn.request.create({ compare, success }));
      this.total++;
    }
    const isComplete = isSameSource && written.source.isComplete;
    await written.reset({ instance, revision, isComplete }, (digest) => isSameSource && shared.has(digest));
    // A key with a lease needs a lease of this process.
    await this.copyKeys(revision, (original, copy) =>
      original.lease === 0n && copy?.lease === 0n && equalBytes(copy.value, original.value) ? 'record' : 'write',
    );
    await this.inTurn(() => written.reset({ ...written.source, isComplete: true }));
  }

  /** With `--rev`, the mirror copies no earlier key. But it keeps those alive that an earlier run has copied. */
  private async resume(revision: number): Promise<void> {
    const { written } = this;
    const { instance } = await readHead(this.session, this.sides);
    this.revision = revision;
    // The record must not mix two histories, and nothing else shows here that the source is the same.
    const isSameSource = instance !== undefined && instance === written.source.instance;
    const source = isSameSource ? written.source : { instance, revision: 0, isComplete: false };
    await written.reset(source, () => isSameSource);
    await this.copyKeys(undefined, ({ key, value, lease, modRevision }, copy) => {
      if (lease === 0n || modRevision > revision) return 'skip';
      const isCopied =
        copy === undefined
          ? written.get(renamed(key, this.sides.source, this.sides.target)) !== undefined
          : copy.lease !== 0n && equalBytes(copy.value, value);
      return isCopied ? 'write' : 'skip';
    });
  }

  private async copyKeys(
    revision: number | undefined,
    choose: (original: Entry, copy: Entry | undefined) => 'write' | 'record' | 'skip',
  ): Promise<void> {
    const { source, target } = this.sides;
    let batch: Change[] = [];
    let [keys, size] = [0, 0];
    const flush = async () => {
      // A transaction of the source may have been larger than the destination accepts.
      await this.inTurn(() => this.write(batch, 1));
      [batch, keys, size] = [[], 0, 0];
    };
    for await (const [original, copy] of keyPairs(
      source,
      entriesOf(source, revision),
      target,
      readable(this.sides, true),
    )) {
      const choice = original === undefined ? 'skip' : choose(original, copy);
      if (original === undefined || choice === 'skip') continue;
      if (choice === 'write') batch.push(original);
      else {
        this.written.notePut(renamed(original.key, source, target), original.value, original.modRevision);
        this.total++;
      }
      size += original.value.length;
      if (++keys >= batchKeysMax || size >= batchBytesMax) await flush();
    }
    await flush();
  }

  /** Reads keys from the source again, and writes those that the watch will not deliver. */
  private async repair(keys: readonly Uint8Array[]): Promise<void> {
    const source = this.sides.source.client.withValues(bytes);
    for (const key of keys) {
      await this.inTurn(async () => {
        const { value, lease = 0n, modRevision = Infinity } = (await source.get(key, withoutTimeout)) ?? {};
        if (modRevision <= this.revision) await this.write([{ key, value, lease, modRevision }]);
      });
    }
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.lastWrite.then(work);
    this.lastWrite = result.catch(() => {});
    return result;
  }

  /** Writes the changes of each revision in one transaction, if it is not larger than the destination accepts. */
  private async write(
    changes: readonly Change[],
    operationsMax = Math.max(1, this.session.flags.integer('max-txn-ops')),
  ): Promise<void> {
    const { written } = this;
    const { source, target } = this.sides;
    for (const { key, value, modRevision } of changes)
      if (value !== undefined) written.notePut(renamed(key, source, target), value, modRevision);
    await written.save();
    for (let start = 0, end = 1; start < changes.length; end++) {
      if (changes[end]?.modRevision === changes[start]?.modRevision && end - start < operationsMax) continue;
      await this.commit(changes.slice(start, end));
      start = end;
    }
    const last = new Map(changes.map((change) => [latin1FromBytes(change.key), change]));
    for (const { key, value } of last.values())
      if (value === undefined) written.noteDelete(renamed(key, source, target));
    await written.save();
  }

  private async commit(changes: readonly Change[]): Promise<void> {
    const { source, target } = this.sides;
    for (let retries = 0; ; retries++) {
      const success: etcdserverpb.RequestOp[] = [];
      for (const { key: name, value, lease: original } of changes) {
        const [key, lease] = [renamed(name, source, target), await this.leases.attach(name, original)];
        success.push(
          value === undefined
            ? RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
            : RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) }),
        );
      }
      try {
        await this.session.tryCall(target.client, Txn, Txn.request.create({ success }), {
          ...withoutTimeout,
          isExpected: isLeaseMissing,
        });
        this.total += changes.length;
        return;
      } catch (error) {
        if (!isLeaseMissing(error) || retries === leaseRetriesMax) throw error;
        this.repair(await this.leases.dropEnded(changes.map(({ lease }) => lease))).catch(this.failure.reject);
      }
    }
  }
}
