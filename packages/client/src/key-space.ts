import { services } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { requireFunction } from './arguments.ts';
import type { AtomicResult } from './atomic/atomic-call.ts';
import type { AtomicTransaction } from './atomic/atomic-transaction.ts';
import { type AtomicOptions, runAtomically } from './atomic/run-atomically.ts';
import { updateInTurn } from './atomic/update-in-turn.ts';
import type { Change, KeyAction, StoredForm } from './atomic/update-key.ts';
import { withCallerStack } from './caller-stack.ts';
import { checkOptions } from './check-options.ts';
import type { ClientParts } from './client-parts.ts';
import type { CallOptions } from './connection/call-types.ts';
import { callPolicies } from './connection/caller.ts';
import { ConflictError, InvalidRequestError, LockTimeoutError, UnknownOutcomeError } from './errors.ts';
import { isKey, type Key, type KeySelector } from './key-selector.ts';
import type { JsonCodec, ValueCodec } from './keys/codecs.ts';
import { compare } from './keys/compare.ts';
import { createReader } from './keys/create-reader.ts';
import type { KeyValue, KeyValueReader } from './keys/key-value.ts';
import type { Namespace } from './keys/namespace.ts';
import {
  type DeleteResult,
  type DeleteSettings,
  deleteRequest,
  getRequest,
  noFilters,
  type PutOptions,
  type PutResult,
  type PutSettings,
  putRequest,
  rangeRequest,
  readDelete,
  readPut,
} from './keys/operations.ts';
import { type RangeOptions, RangeQuery, type ReadOptions, setReadOptions } from './keys/range-query.ts';
import { op, Transaction } from './keys/transaction.ts';
import { knownOptions } from './known-options.ts';
import { Candidate, type LeaderTask, type LeadOptions } from './locks/candidate.ts';
import { Election, type Leadership } from './locks/election.ts';
import { Lock } from './locks/lock.ts';
import { type LockOptions, type OwnedKey, OwnerQueue, type QueueOptions } from './locks/owner-queue.ts';
import { requireQueueName } from './locks/queue-keys.ts';
import { RunCoordinator, type RunCoordinatorOptions } from './locks/run-coordinator.ts';
import { runLocked } from './locks/run-locked.ts';
import { Mirror, type MirrorOptions } from './mirror/mirror.ts';
import { type RegisterOptions, Registration } from './registration/registration.ts';
import type { KeyEvent } from './watch/key-event.ts';
import { type ResetEvent, type SnapshotWatchOptions, Watch, type WatchOptions } from './watch/watch.ts';

const { Range, Put, DeleteRange } = services.KV.methods;

const noOptions: PutOptions = {};

/**
 * Reads and writes the keys that have a common prefix. The prefix may be empty. All values have the same type. With
 * `json(schema)`, `Value` is the output of the schema, and `Stored` is its input.
 */
export class KeySpace<Value = string, Stored = never> {
  protected readonly parts: ClientParts;
  protected readonly reader: KeyValueReader<Value>;

  constructor(parts: ClientParts, namespace: Namespace, codec: ValueCodec<Value>) {
    this.parts = parts;
    this.reader = createReader(namespace, codec);
  }

  /** Returns a key space for the keys that begin with a prefix. Key names in the new key space omit the prefix. */
  namespace(prefix: Key): KeySpace<Value, Stored>;
  /** Returns a key space for the keys that begin with a prefix, and converts their values with `codec`. */
  namespace<Other, Input = never>(prefix: Key, codec: JsonCodec<Other, Input>): KeySpace<Other, Input>;
  /** With one type argument, `put` takes only values of that type. */
  namespace<Other>(prefix: Key, codec: ValueCodec<Other>): KeySpace<Other>;
  namespace<Other>(prefix: Key, codec?: ValueCodec<Other>): KeySpace<Value> | KeySpace<Other> {
    const namespace = this.reader.namespace.child(prefix);
    return codec === undefined
      ? new KeySpace(this.parts, namespace, this.reader.codec)
      : new KeySpace(this.parts, namespace, codec);
  }

  /** Returns a key space with the same keys and another type of values, for example `client.withValues(bytes)`. */
  withValues<Other, Input = never>(codec: JsonCodec<Other, Input>): KeySpace<Other, Input>;
  /** With one type argument, `put` takes only values of that type. */
  withValues<Other>(codec: ValueCodec<Other>): KeySpace<Other>;
  withValues<Other>(codec: ValueCodec<Other>): KeySpace<Other> {
    return new KeySpace(this.parts, this.reader.namespace, codec);
  }

  /** Reads a key. @returns undefined if the key does not exist */
  async get(key: Key, options: ReadOptions = {}): Promise<KeyValue<Value> | undefined> {
    checkOptions('get', options, knownOptions.read);
    const request = getRequest(this.reader.namespace, key);
    const policy = setReadOptions(request, options);
    const { kvs } = await this.parts.caller.call(Range, request, policy, options);
    const [first] = kvs;
    return first === undefined ? undefined : this.reader.read(first);
  }

  /** Reads a range of keys. The result is an async iterable, and has `toArray`. */
  range(selector: KeySelector, options: RangeOptions & { readonly keysOnly: true }): RangeQuery<undefined>;
  range(selector: KeySelector, options?: RangeOptions): RangeQuery<Value>;
  range(selector: KeySelector, options: RangeOptions = {}): RangeQuery<Value> | RangeQuery<undefined> {
    checkOptions('range', options, knownOptions.range);
    const { caller } = this.parts;
    return options.keysOnly
      ? new RangeQuery(caller, this.reader.withoutValues(), selector, options)
      : new RangeQuery(caller, this.reader, selector, options);
  }

  /** Counts keys without reading them. */
  async count(selector: KeySelector, options: ReadOptions = {}): Promise<number> {
    checkOptions('count', options, knownOptions.read);
    const request = rangeRequest(this.reader.namespace, selector, noFilters);
    request.countOnly = true;
    const policy = setReadOptions(request, options);
    return (await this.parts.caller.call(Range, request, policy, options)).count;
  }

  /** Writes a key. @throws InvalidValueError if a read with `json(schema)` might convert the value a second time */
  async put(key: Key, input: Value | Stored, options: PutOptions = noOptions): Promise<PutResult<Value>> {
    const value = input as Value;
    if (options !== noOptions) checkOptions('put', options, knownOptions.put);
    const { ttlSeconds, ifRevision, previous, timeoutMs, signal } = options;
    if (ifRevision !== undefined) return await this.putIf(key, value, ifRevision, options);
    if (ttlSeconds !== undefined) {
      const put = this.transaction().do(op.put(key, value, { ttlSeconds, previous }));
      return (await put.commit({ timeoutMs, signal })).results[0] as PutResult<Value>;
    }
    const request = putRequest(this.reader, key, value, options);
    const response = await this.parts.caller.call(Put, request, callPolicies.write, options);
    return readPut(this.reader, response);
  }

  /**
   * Reads a key, calls `change` with the value, and writes the result. For a missing key, `change` gets undefined. If
   * another client writes the key in between, `change` runs again. The updates of this client take turns. The key keeps
   * its lease unless the options say otherwise. With `json(schema)`, a read then returns what `change` has returned,
   * and unchanged and unknown fields keep their stored form.
   * @throws ConflictError if conflicts continue until the timeout
   * @throws InvalidValueError if a read would return another value, or unknown fields might be lost; use
   * `updateStored`
   */
  update(
    key: Key,
    change: Change<Value>,
    options?: CallOptions & PutSettings,
  ): Promise<PutResult<Value> & { readonly value: Value }>;
  /** `change` may also return `deleteKey` or `keepKey`. `value` is undefined if the key does not exist afterwards. */
  update(
    key: Key,
    change: Change<Value, KeyAction>,
    options?: CallOptions & PutSettings,
  ): Promise<PutResult<Value> & { readonly value: Value | undefined }>;
  async update(
    key: Key,
    change: Change<Value, KeyAction>,
    options: CallOptions & PutSettings = {},
  ): Promise<PutResult<Value> & { readonly value: Value | undefined }> {
    return await this.checkedUpdate('update', key, change, options);
  }

  /**
   * Works like `update`, but `change` gets and returns the value as it is stored, with its unknown fields. The schema
   * of `json` only checks the result.
   */
  async updateStored<Form extends StoredForm<Value, Stored>>(
    key: Key,
    change: Change<Form, KeyAction>,
    options: CallOptions & PutSettings = {},
  ): Promise<PutResult<Value>> {
    const { revision, previous } = await this.checkedUpdate('updateStored', key, change as () => never, options);
    return { revision, previous };
  }

  private async checkedUpdate(
    name: 'update' | 'updateStored',
    key: Key,
    change: Change<Value, KeyAction>,
    options: CallOptions & PutSettings,
  ): Promise<PutResult<Value> & { readonly value: Value | undefined }> {
    requireFunction(`the second argument of ${name}`, change);
    checkOptions(name, options, knownOptions.update);
    return await updateInTurn(this.parts, this.reader, { name, key, change, options });
  }

  private async putIf(key: Key, value: Value, revision: number, options: PutOptions): Promise<PutResult<Value>> {
    const { lease, keepLease, ttlSeconds, previous, timeoutMs, signal } = options;
    let isRepeated = false;
    const onRepeat = () => {
      isRepeated = true;
    };
    // A key is missing again after a delete, so a second attempt could create the key a second time.
    const idempotent = revision !== 0;
    const result = await this.transaction()
      .if(compare.modRevision(key, '=', revision))
      .do(op.put(key, value, { lease, keepLease, ttlSeconds, previous }))
      .else(op.range(key, { keysOnly: true }))
      .commit({ timeoutMs, signal, idempotent, onRepeat });
    if (result.succeeded) return result.results[0];
    const actual = result.results[0].entries[0]?.modRevision ?? 0;
    // Either the first attempt has changed the key, or another client has.
    if (isRepeated) throw new UnknownOutcomeError(`the key has revision ${actual} after a lost response`);
    throw new ConflictError(String(key), revision, actual);
  }

  /** Deletes a key or a range of keys. */
  async delete(selector: KeySelector, options: CallOptions & DeleteSettings = {}): Promise<DeleteResult<Value>> {
    checkOptions('delete', options, knownOptions.delete);
    const request = deleteRequest(this.reader.namespace, selector, options);
    const response = await this.parts.caller.call(DeleteRange, request, callPolicies.write, options);
    return readDelete(this.reader, response);
  }

  /** Begins a transaction: `client.transaction().if(…).do(…).else(…).commit()`. */
  transaction(): Transaction<Value, readonly [], readonly [], Stored> {
    return new Transaction(this.parts, this.reader, [], [], []);
  }

  /**
   * Runs a function that reads and writes several keys, and commits its writes together. If a key or a range that it
   * has read changes before the commit, the function runs again. So it should have no other effects, and must write
   * only through `tx`. The writes are never applied twice.
   *
   * ```ts
   * await client.atomically(async (tx) => {
   *   tx.put('done/7', (await tx.get('open/7'))?.value ?? '');
   *   tx.delete('open/7');
   * });
   * ```
   * @returns the result of the function
   * @throws ConflictError if conflicts continue until the timeout
   * @throws ConditionError if a condition of `tx.if` is false
   * @throws UnknownOutcomeError if the response to the commit is lost, and the writes may be applied
   */
  atomically<Result>(
    task: (tx: AtomicTransaction<Value, Stored>) => Result | PromiseLike<Result>,
    options?: AtomicOptions & { readonly withRevision?: false | undefined },
  ): Promise<Result>;
  /** Also returns the revision of the commit. */
  atomically<Result>(
    task: (tx: AtomicTransaction<Value, Stored>) => Result | PromiseLike<Result>,
    options: AtomicOptions & { readonly withRevision: true },
  ): Promise<AtomicResult<Result>>;
  async atomically<Result>(
    task: (tx: AtomicTransaction<Value, Stored>) => Result | PromiseLike<Result>,
    options: AtomicOptions = {},
  ): Promise<Result | AtomicResult<Result>> {
    requireFunction('the first argument of atomically', task);
    checkOptions('atomically', options, knownOptions.atomically);
    return await runAtomically(this.parts, this.reader, task, options);
  }

  /**
   * Reports the changes of keys, from now on or from a revision. The watch reports all changes that this client makes
   * after the call.
   *
   * ```ts
   * for await (const event of client.watch({ prefix: 'config/' })) console.log(event.key, event.current?.value);
   * ```
   */
  watch(selector: KeySelector, options: SnapshotWatchOptions): Watch<KeyEvent<Value> | ResetEvent>;
  watch(selector: KeySelector, options?: WatchOptions): Watch<KeyEvent<Value>>;
  watch(
    selector: KeySelector,
    options: WatchOptions | SnapshotWatchOptions = {},
  ): Watch<KeyEvent<Value>> | Watch<KeyEvent<Value> | ResetEvent> {
    checkOptions(
      'watch',
      options,
      (options as SnapshotWatchOptions | null)?.snapshot ? knownOptions.snapshotWatch : knownOptions.watch,
    );
    return new Watch(this.parts, this.reader, selector, options);
  }

  /**
   * Copies all keys with a prefix into memory and follows their changes. Resolves when the copy is complete.
   *
   * ```ts
   * const config = await client.mirror('config/');
   * config.get('config/limit')?.value;
   * ```
   */
  async mirror(prefix: KeySelector, options: MirrorOptions = {}): Promise<Mirror<Value>> {
    checkOptions('mirror', options, knownOptions.mirror);
    // A copy of a single key would be of little use.
    const selector = isKey(prefix) ? { prefix } : prefix;
    const mirror = new Mirror(this.parts, this.reader, selector, options);
    try {
      await mirror.ready;
    } catch (error) {
      throw withCallerStack(error);
    }
    return mirror;
  }

  /**
   * Writes a key with a lease, and keeps it in the cluster until the registration is closed. The client writes the key
   * again after a lost lease, a delete or a restore. This call replaces an existing key, but later writes never do.
   *
   * ```ts
   * const registration = await client.register('services/mail/a', '10.0.0.1:25', { onChange: console.log });
   * ```
   */
  async register(key: Key, value: Value | Stored, options: RegisterOptions = {}): Promise<Registration> {
    checkOptions('register', options, knownOptions.register);
    // The program may change its objects later.
    const encoded = copyBytes(putRequest(this.reader, key, value as Value, noOptions).value);
    const name = typeof key === 'string' ? key : copyBytes(key);
    const registration = new Registration(this.parts, this.reader.namespace, name, encoded, options);
    await registration.start();
    return registration;
  }

  /**
   * Waits for a lock. Release the lock after use, or declare it with `await using`.
   * @throws LockTimeoutError if the lock is not acquired within `waitMs`
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return new Lock(await this.enterQueue(name, options));
  }

  private enterQueue(name: string, options: LockOptions): Promise<OwnedKey> {
    checkOptions('lock', options, knownOptions.lock);
    return new OwnerQueue(this.parts, this.reader.namespace, name).lock(options);
  }

  /** Acquires a lock if that needs no waiting. @returns undefined if other clients hold the lock */
  async tryLock(name: string, options: Omit<LockOptions, 'waitMs'> = {}): Promise<Lock | undefined> {
    checkOptions('tryLock', options, knownOptions.tryLock);
    try {
      return await this.lock(name, { ...options, waitMs: 0 });
    } catch (error) {
      if (error instanceof LockTimeoutError) return undefined;
      throw error;
    }
  }

  /**
   * Runs a task while this client holds the lock. The task should end soon after `lock.signal` is aborted, because
   * another client may then hold the lock. If the lock is lost, this method rejects with a LeaseLostError, even if the
   * task has succeeded. `close` aborts the signal, and keeps the lock for up to a second. A task that ends in this time
   * has not lost the lock.
   *
   * ```ts
   * await client.withLock('report', async (lock) => upload(report, { token: lock.token, signal: lock.signal }));
   * await client.withLock('renderers', render, { limit: 3 }); // at most three at a time
   * ```
   */
  async withLock<Result>(
    name: string,
    task: (lock: Lock) => Promise<Result> | Result,
    options: LockOptions = {},
  ): Promise<Result> {
    requireFunction('the second argument of withLock(name, task, options)', task);
    return await runLocked(this.parts, name, await this.enterQueue(name, options), task);
  }

  /**
   * Resolves when this client is the leader among the clients that use the same name. `value` identifies the leader to
   * observers. This is the same as `election(name).campaign(value)`.
   */
  elect(name: string, value: Value, options?: QueueOptions): Promise<Leadership<Value>> {
    return this.election(name).campaign(value, options);
  }

  /**
   * Runs a task on exactly one of the clients that use the same name. The candidate campaigns until it is closed, also
   * through outages, and calls the task each time that it becomes the leader. It aborts the task's signal before
   * another client can lead. A task that returns keeps the leadership, and a task that fails gives it up.
   *
   * ```ts
   * const candidate = client.lead('mailer', ({ signal }) => sendMails(signal));
   * ```
   */
  lead(name: string, task: LeaderTask<Value>, options: LeadOptions<Value> = {}): Candidate<Value> {
    requireFunction('the second argument of lead(name, task, options)', task);
    checkOptions('lead', options, knownOptions.lead);
    requireQueueName(name);
    return new Candidate(this.parts, this.reader, name, task, options);
  }

  /** Returns an election. This client can observe the leader of the election, or become the leader. */
  election(name: string): Election<Value> {
    return new Election(this.parts, this.reader, name);
  }

  /**
   * Returns a coordinator that gives each run of a scheduled job to at most one copy of the program. The keys of the
   * coordinator begin with `prefix`.
   *
   * ```ts
   * cron.setRunCoordinator(client.runCoordinator('runs/')); // node-cron
   * ```
   */
  runCoordinator(prefix: Key, options: RunCoordinatorOptions = {}): RunCoordinator {
    if (!isKey(prefix)) throw new InvalidRequestError("runCoordinator needs a prefix for its keys, such as 'runs/'");
    return new RunCoordinator(this.parts, this.reader.namespace.child(prefix), options);
  }
}
