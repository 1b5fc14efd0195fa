import { compareBytes, copyBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { checkOptions } from '../check-options.ts';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { LeaseLostError } from '../errors.ts';
import { interruptible } from '../interruptible.ts';
import { bytes } from '../keys/codecs.ts';
import { compare } from '../keys/compare.ts';
import { type KeyValue, KeyValueReader } from '../keys/key-value.ts';
import { op, Transaction } from '../keys/transaction.ts';
import { knownOptions } from '../known-options.ts';
import { Mirror, type MirrorOptions } from '../mirror/mirror.ts';
import { QueueOrder } from '../queues/queue-order.ts';
import { Lock } from './lock.ts';
import { type OwnedKey, OwnerQueue, type QueueOptions } from './owner-queue.ts';
import { readQueue, requireQueueName } from './queue-keys.ts';

/** The leadership of this client in an election: a lock with a value that observers see. */
export class Leadership<Value> extends Lock {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Value>;
  private lastRevision: number;
  /** Proclamations take effect in the order of the calls. */
  private proclamation: Promise<unknown> = Promise.resolve();

  constructor(parts: ClientParts, reader: KeyValueReader<Value>, owned: OwnedKey) {
    super(owned);
    this.parts = parts;
    this.reader = reader;
    this.lastRevision = owned.createRevision;
  }

  /** Announces another value to the observers. @throws LeaseLostError if this client is no longer the leader */
  async proclaim(value: Value, options: CallOptions = {}): Promise<void> {
    checkOptions('proclaim', options, knownOptions.call);
    const encoded = copyBytes(this.reader.codec.encode(value));
    const result = this.proclamation.then(() => this.write(encoded, options));
    this.proclamation = result.catch(() => {});
    await result;
  }

  private async write(encoded: Uint8Array, options: CallOptions): Promise<void> {
    const { key, token, owned } = this;
    const reader = new KeyValueReader(this.reader.namespace, bytes);
    for (;;) {
      const result = await new Transaction(this.parts, reader, [], [], [])
        .if(compare.createRevision(key, '=', token), compare.modRevision(key, '=', this.lastRevision))
        .do(op.put(key, encoded, { lease: owned.lease }))
        .else(op.get(key))
        .commit({ ...options, idempotent: true });
      if (result.succeeded) {
        this.lastRevision = result.revision;
        return;
      }
      const [own] = result.results;
      if (own?.createRevision !== token) throw new LeaseLostError('this client is no longer the leader');
      // The response to a write was lost: to an attempt of this proclamation, or to an earlier one that has failed.
      this.lastRevision = own.modRevision;
      if (compareBytes(own.value, encoded) === 0) return;
    }
  }

  /** Gives up the leadership. This method is the same as `release`. */
  resign(options?: CallOptions): Promise<void> {
    return this.release(options);
  }
}

/** Elects one of several clients as the leader. The candidates and the observers only need to use the same name. */
export class Election<Value> {
  readonly name: string;
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Value>;

  constructor(parts: ClientParts, reader: KeyValueReader<Value>, name: string) {
    requireQueueName(name);
    this.name = name;
    this.parts = parts;
    this.reader = reader;
  }

  /** Becomes a candidate. Resolves when this client is the leader. `value` identifies the leader to observers. */
  async campaign(value: Value, options: QueueOptions = {}): Promise<Leadership<Value>> {
    checkOptions('campaign', options, knownOptions.campaign);
    const { namespace, codec } = this.reader;
    const queue = new OwnerQueue(this.parts, namespace, this.name);
    return new Leadership(this.parts, this.reader, await queue.enter(copyBytes(codec.encode(value)), options));
  }

  /** Reads the current leader. @returns undefined if there is none */
  async leader(options: CallOptions = {}): Promise<KeyValue<Value> | undefined> {
    checkOptions('leader', options, knownOptions.call);
    const query = { name: this.name, order: 'ascending', limit: 1 } as const;
    return (await readQueue(this.parts, this.reader, query, options)).entries[0];
  }

  /**
   * Reports the current leader, and the changes of the leader or its value. It may skip a value that is soon replaced,
   * but always reports the latest one. It reports undefined while there is no leader.
   */
  observe(options: Pick<MirrorOptions, 'signal'> = {}): AsyncGenerator<KeyValue<Value> | undefined, void, undefined> {
    return interruptible((ending) => this.leaders(options, ending));
  }

  private async *leaders(
    options: Pick<MirrorOptions, 'signal'>,
    ending: Cancellation,
  ): AsyncGenerator<KeyValue<Value> | undefined, void, undefined> {
    checkOptions('observe', options, knownOptions.signal);
    const mirror = new Mirror(this.parts, this.reader, { prefix: `${this.name}/` }, options);
    const updates = mirror.updates();
    ending.onCancel(() => void updates.return());
    let reported: string | undefined;
    const order = new QueueOrder<Value>(this.name);
    try {
      // The first call of the subscriber has all existing keys.
      mirror.subscribe((changes) => {
        for (const change of changes) order.apply(change);
      });
      for await (const _revision of updates) {
        // The next step of `updates` reports the end.
        if (mirror.signal.aborted) continue;
        const leader = order.first;
        // A restored cluster uses revisions again.
        const identity = `${leader?.modRevision} ${leader?.key}`;
        if (identity === reported) continue;
        reported = identity;
        yield leader;
      }
    } finally {
      await mirror.close();
    }
  }
}
