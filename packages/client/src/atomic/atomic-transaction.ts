import { etcdserverpb, type mvccpb } from '@quorate/api';
import { copyBytes, latin1FromBytes } from '@quorate/base';
import { requireFunction } from '../arguments.ts';
import { checkOptions } from '../check-options.ts';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import type { Key, KeySelector } from '../key-selector.ts';
import type { JsonCodec, ValueCodec } from '../keys/codecs.ts';
import { type Condition, compareRequests } from '../keys/compare.ts';
import { createReader } from '../keys/create-reader.ts';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import { deleteRequest, type PutOptions, putRequest } from '../keys/operations.ts';
import type { ReadOptions } from '../keys/range-query.ts';
import { knownOptions } from '../known-options.ts';
import { type Attempt, afterWrite } from './attempt.ts';
import { intervalOf } from './interval.ts';
import { type Change, type KeyAction, type LeaseSettings, type StoredForm, updateKey } from './update-key.ts';

const { Compare } = etcdserverpb;

/**
 * The argument of the function of `atomically`. Its reads see one revision and the function's own writes. Its writes
 * send no request: the client commits them together when the function has ended.
 */
export class AtomicTransaction<Value = string, Stored = never> {
  private readonly parts: ClientParts;
  private readonly attempt: Attempt;
  private readonly reader: KeyValueReader<Value>;

  /** @internal */
  constructor(parts: ClientParts, attempt: Attempt, reader: KeyValueReader<Value>) {
    this.parts = parts;
    this.attempt = attempt;
    this.reader = reader;
  }

  /** Returns the same transaction for the keys that begin with a prefix. */
  namespace(prefix: Key): AtomicTransaction<Value, Stored>;
  /** Returns the same transaction for the keys that begin with a prefix, and converts their values with `codec`. */
  namespace<Other, Input = never>(prefix: Key, codec: JsonCodec<Other, Input>): AtomicTransaction<Other, Input>;
  /** With one type argument, `put` takes only values of that type. */
  namespace<Other>(prefix: Key, codec: ValueCodec<Other>): AtomicTransaction<Other>;
  namespace(prefix: Key, codec: ValueCodec<unknown> = this.reader.codec): AtomicTransaction<unknown> {
    const { parts, attempt, reader } = this;
    return new AtomicTransaction(parts, attempt, createReader(reader.namespace.child(prefix), codec));
  }

  /** Returns the same transaction with another type of values. */
  withValues<Other, Input = never>(codec: JsonCodec<Other, Input>): AtomicTransaction<Other, Input>;
  /** With one type argument, `put` takes only values of that type. */
  withValues<Other>(codec: ValueCodec<Other>): AtomicTransaction<Other>;
  withValues<Other>(codec: ValueCodec<Other>): AtomicTransaction<Other> {
    return new AtomicTransaction(this.parts, this.attempt, createReader(this.reader.namespace, codec));
  }

  /**
   * Reads a key. After a `put` of the function, the result has the new value, but still the revisions and the version
   * of the stored key. They are 0 for a new key.
   * @returns undefined if the key does not exist
   */
  async get(key: Key, options: Omit<ReadOptions, 'revision'> = {}): Promise<KeyValue<Value> | undefined> {
    const { attempt, reader } = this;
    attempt.requireRunning('tx.get');
    checkOptions('tx.get', options, knownOptions.atomicGet);
    const id = latin1FromBytes(reader.namespace.keyOf(key));
    const written = attempt.writes.find(id);
    if (written === 'deleted') return undefined;
    const entry = afterWrite(id, await attempt.read(id, options), written);
    return entry && reader.read(entry);
  }

  /**
   * Reads all keys of a range in ascending order. If another client adds, changes or removes a key in the range before
   * the commit, the function runs again.
   */
  range(selector: KeySelector, options: CallOptions & { readonly keysOnly: true }): Promise<KeyValue<undefined>[]>;
  range(selector: KeySelector, options?: CallOptions & { readonly keysOnly?: false }): Promise<KeyValue<Value>[]>;
  async range(
    selector: KeySelector,
    options: CallOptions & { readonly keysOnly?: boolean } = {},
  ): Promise<KeyValue<Value | undefined>[]> {
    checkOptions('tx.range', options, knownOptions.atomicRange);
    const keysOnly = options.keysOnly === true;
    const reader = keysOnly ? this.reader.withoutValues() : this.reader;
    return (await this.readRange('tx.range', selector, keysOnly, options)).map((entry) => reader.read(entry));
  }

  /** Counts the keys of a range, with the same conflicts as `range`. */
  async count(selector: KeySelector, options: CallOptions = {}): Promise<number> {
    checkOptions('tx.count', options, knownOptions.call);
    return (await this.readRange('tx.count', selector, true, options)).length;
  }

  private readRange(
    call: string,
    selector: KeySelector,
    keysOnly: boolean,
    options: CallOptions,
  ): Promise<mvccpb.KeyValue[]> {
    this.attempt.requireRunning(call);
    return this.attempt.readRange(intervalOf(this.reader.namespace.rangeOf(selector)), keysOnly, options);
  }

  /**
   * Reads a key, calls `change` with the value, and writes the result at the commit. As with the client's `update`, the
   * key keeps its lease and the fields that a schema does not know.
   * @returns the new value
   */
  update(key: Key, change: Change<Value>, options?: LeaseSettings): Promise<Value>;
  /**
   * `change` may also return `deleteKey` or `keepKey`. The result is undefined if the key does not exist afterwards.
   */
  update(key: Key, change: Change<Value, KeyAction>, options?: LeaseSettings): Promise<Value | undefined>;
  async update(key: Key, change: Change<Value, KeyAction>, options: LeaseSettings = {}): Promise<Value | undefined> {
    return await this.updateInOrder('tx.update', key, change, options);
  }

  /** Works like `update`, but `change` gets and returns the value as it is stored. */
  async updateStored<Form extends StoredForm<Value, Stored>>(
    key: Key,
    change: Change<Form, KeyAction>,
    options: LeaseSettings = {},
  ): Promise<void> {
    await this.updateInOrder('tx.updateStored', key, change as () => never, options);
  }

  private async updateInOrder(
    call: 'tx.update' | 'tx.updateStored',
    key: Key,
    change: Change<Value, KeyAction>,
    options: LeaseSettings,
  ): Promise<Value | undefined> {
    const { parts, attempt, reader } = this;
    attempt.requireRunning(call);
    requireFunction(`the second argument of ${call}`, change);
    checkOptions(call, options, knownOptions.atomicUpdate);
    const id = latin1FromBytes(reader.namespace.keyOf(key));
    const update = {
      id,
      codec: reader.codec,
      change: (value: Value | undefined) => attempt.updates.change(id, () => change(value)),
      settings: { ...options },
      isStoredForm: call === 'tx.updateStored',
    };
    return (await attempt.track(() => attempt.updates.run(id, () => updateKey<Value>(parts, attempt, update)))).value;
  }

  /**
   * Adds conditions to the commit, such as `lock.condition`. They refer to the stored keys, without the function's own
   * writes. If a condition is false, `atomically` throws a ConditionError.
   */
  if(...conditions: readonly Condition<Value>[]): void {
    this.attempt.requireRunning('tx.if');
    // The program may change its bytes before the commit.
    for (const one of compareRequests(this.reader.namespace, this.reader.codec, conditions))
      this.attempt.conditions.push(Compare.decode(copyBytes(Compare.encode(one))));
  }

  /** Writes a key at the commit. If the stored key does not have `ifRevision`, `atomically` throws a ConflictError. */
  put(
    key: Key,
    value: Value | Stored,
    options: Pick<PutOptions, 'lease' | 'keepLease' | 'ttlSeconds' | 'ifRevision'> = {},
  ): void {
    const { attempt } = this;
    attempt.requireRunning('tx.put');
    checkOptions('tx.put', options, knownOptions.atomicPut);
    const { ttlSeconds, ifRevision } = options;
    const request = putRequest(this.reader, key, value as Value, options);
    const id = latin1FromBytes(request.key);
    const lease = ttlSeconds === undefined ? request.lease : 0n;
    // The program may change its bytes before the commit.
    attempt.writes.put(id, { value: copyBytes(request.value), lease, keepLease: request.ignoreLease, ttlSeconds });
    if (ifRevision !== undefined) attempt.expectRevision(id, String(key), ifRevision);
  }

  /** Deletes a key or a range of keys at the commit. */
  delete(selector: KeySelector): void;
  delete(selector: KeySelector, options: object = {}): void {
    this.attempt.requireRunning('tx.delete');
    checkOptions('tx.delete', options, knownOptions.none);
    const range = deleteRequest(this.reader.namespace, selector, options);
    this.attempt.writes.delete(range);
  }
}
