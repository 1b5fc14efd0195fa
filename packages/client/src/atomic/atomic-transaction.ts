import { mvccpb } from '@quorate/api';
import { copyBytes, latin1FromBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import { InvalidRequestError } from '../errors.ts';
import type { Key, KeySelector } from '../key-selector.ts';
import type { JsonCodec, ValueCodec } from '../keys/codecs.ts';
import { createReader } from '../keys/create-reader.ts';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import { deleteRequest, type PutOptions, putRequest } from '../keys/operations.ts';
import type { ReadOptions } from '../keys/range-query.ts';
import { knownOptions } from '../known-options.ts';
import type { Attempt } from './attempt.ts';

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
    if ((options as ReadOptions | null)?.revision)
      throw new InvalidRequestError('tx.get has no option revision, because all reads see one revision');
    this.parts.warnings.checkOptions('tx.get', options, knownOptions.read);
    const fullKey = copyBytes(reader.namespace.keyOf(key));
    const id = latin1FromBytes(fullKey);
    const written = attempt.writes.find(id);
    if (written === 'deleted') return undefined;
    const stored = await attempt.read(id, options);
    if (written === undefined) return stored && reader.read(stored);
    const lease = written.keepLease ? stored?.lease : written.lease;
    return reader.read(mvccpb.KeyValue.create({ ...stored, key: fullKey, value: written.value, lease }));
  }

  /** Writes a key at the commit. If the stored key does not have `ifRevision`, `atomically` throws a ConflictError. */
  put(
    key: Key,
    value: Value | Stored,
    options: Pick<PutOptions, 'lease' | 'keepLease' | 'ttlSeconds' | 'ifRevision'> = {},
  ): void {
    const { attempt } = this;
    attempt.requireRunning('tx.put');
    this.parts.warnings.checkPut('tx.put', options, knownOptions.atomicPut);
    const { ttlSeconds, ifRevision } = options;
    const request = putRequest(this.reader, key, value as Value, options);
    const id = latin1FromBytes(request.key);
    const lease = ttlSeconds === undefined ? request.lease : 0n;
    if (request.ignoreLease && (lease !== 0n || ttlSeconds !== undefined))
      throw new InvalidRequestError('tx.put cannot both keep the lease and set another');
    // The program may change its bytes before the commit.
    attempt.writes.put(id, { value: copyBytes(request.value), lease, keepLease: request.ignoreLease, ttlSeconds });
    if (ifRevision !== undefined) attempt.expectRevision(id, String(key), Number(ifRevision));
  }

  /** Deletes a key or a range of keys at the commit. */
  delete(selector: KeySelector): void;
  delete(selector: KeySelector, options: object = {}): void {
    const { warnings } = this.parts;
    this.attempt.requireRunning('tx.delete');
    const range = deleteRequest(this.reader.namespace, selector, options);
    warnings.checkSelector(selector);
    warnings.checkEnd('tx.delete', selector);
    if (Object.keys(options).length > 0) warnings.once('tx.delete ignores its options; read old values with tx.get');
    this.attempt.writes.delete(range);
  }
}
