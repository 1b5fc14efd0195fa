import { etcdserverpb, services } from '@quorate/api';
import { checkOptions } from '../check-options.ts';
import type { RepeatableCallOptions } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { InvalidRequestError } from '../errors.ts';
import type { Key, KeySelector } from '../key-selector.ts';
import { knownOptions } from '../known-options.ts';
import type { Leases } from '../leases/leases.ts';
import { BuilderStep } from './builder-step.ts';
import { codecForValue, type ValueCodec } from './codecs.ts';
import { type Condition, compareRequests } from './compare.ts';
import type { KeyValue, KeyValueReader } from './key-value.ts';
import {
  type DeleteResult,
  type DeleteSettings,
  deleteRequest,
  getRequest,
  type PutResult,
  type PutSettings,
  partOf,
  putRequest,
  type RangeFilters,
  type RangeResult,
  rangeRequest,
  readDelete,
  readPut,
  readRange,
  revisionOf,
} from './operations.ts';

const { TxnRequest, RequestOp } = etcdserverpb;
const { Txn } = services.KV.methods;

interface GetOperation {
  readonly kind: 'get';
  readonly key: Key;
}
interface RangeOperation {
  readonly kind: 'range';
  readonly selector: KeySelector;
  readonly filters: RangeFilters;
}
interface PutOperation<Value> {
  readonly kind: 'put';
  readonly key: Key;
  readonly value: Value;
  readonly settings: PutSettings;
}
interface DeleteOperation {
  readonly kind: 'delete';
  readonly selector: KeySelector;
  readonly settings: DeleteSettings;
}

/** An operation of a transaction. */
export type Operation<Value = string> = GetOperation | RangeOperation | PutOperation<Value> | DeleteOperation;

/** Creates the operations of transactions. */
export const op = {
  get: (key: Key): GetOperation => ({ kind: 'get', key }),
  range: (selector: KeySelector, filters: RangeFilters = {}): RangeOperation => ({ kind: 'range', selector, filters }),
  put: <Value>(key: Key, value: Value, settings: PutSettings = {}): PutOperation<Value> => ({
    kind: 'put',
    key,
    value,
    settings,
  }),
  delete: (selector: KeySelector, settings: DeleteSettings = {}): DeleteOperation => ({
    kind: 'delete',
    selector,
    settings,
  }),
} as const;

type ResultOf<One, Value> = One extends GetOperation
  ? KeyValue<Value> | undefined
  : One extends RangeOperation
    ? RangeResult<Value>
    : One extends DeleteOperation
      ? DeleteResult<Value>
      : PutResult<Value>;

/** The results of operations, in their order. */
export type ResultsOf<Operations extends readonly unknown[], Value> = {
  readonly [Index in keyof Operations]: ResultOf<Operations[Index], Value>;
};

/**
 * The result of a transaction. If all conditions were true, `succeeded` is true and the results belong to the
 * operations of `do`. Otherwise the results belong to the operations of `else`.
 */
export type TransactionResult<Value, Then extends readonly unknown[], Else extends readonly unknown[]> =
  | { readonly succeeded: true; readonly revision: number; readonly results: ResultsOf<Then, Value> }
  | { readonly succeeded: false; readonly revision: number; readonly results: ResultsOf<Else, Value> };

/** The options of `commit`. */
export interface CommitOptions extends RepeatableCallOptions {
  /**
   * The client may send the transaction again after a lost response. Set this option if a second execution is harmless.
   * In the usual case, a condition compares the revision of a key that the transaction writes, and `else` only reads.
   * If the first execution has succeeded, the second execution runs `else`, and the caller gets that result.
   */
  readonly idempotent?: boolean | undefined;
}

/** The parts of a client that a transaction uses. */
interface TransactionParts {
  readonly caller: Caller;
  readonly leases: Leases;
}

/**
 * A transaction. If all conditions are true, the cluster executes the operations of `do`. Otherwise it executes the
 * operations of `else`. All operations run at one revision. The builder is immutable. The method `do` is not named
 * `then`, because JavaScript treats every object with a `then` method as a promise.
 */
export class Transaction<
  Value,
  Then extends readonly Operation<Value | Stored>[] = readonly [],
  Else extends readonly Operation<Value | Stored>[] = readonly [],
  Stored = never,
> {
  private readonly parts: TransactionParts;
  private readonly reader: KeyValueReader<Value>;
  private readonly conditions: readonly Condition<Value>[];
  private readonly thenOperations: Then;
  private readonly elseOperations: Else;
  private readonly step: BuilderStep;

  constructor(
    parts: TransactionParts,
    reader: KeyValueReader<Value>,
    conditions: readonly Condition<Value>[],
    thenOperations: Then,
    elseOperations: Else,
    step = new BuilderStep(),
  ) {
    this.step = step;
    this.parts = parts;
    this.reader = reader;
    this.conditions = conditions;
    this.thenOperations = thenOperations;
    this.elseOperations = elseOperations;
  }

  /** Adds conditions. */
  if(...conditions: readonly Condition<Value>[]): Transaction<Value, Then, Else, Stored> {
    const all = [...this.conditions, ...conditions];
    return new Transaction(
      this.parts,
      this.reader,
      all,
      this.thenOperations,
      this.elseOperations,
      new BuilderStep('if', this.step),
    );
  }

  /** Adds operations that run if all conditions are true. */
  do<const Operations extends readonly Operation<Value | Stored>[]>(
    ...operations: Operations
  ): Transaction<Value, readonly [...Then, ...Operations], Else, Stored> {
    return new Transaction(
      this.parts,
      this.reader,
      this.conditions,
      [...this.thenOperations, ...this.withEncodedValues(operations)] as const,
      this.elseOperations,
      new BuilderStep('do', this.step),
    );
  }

  /** Adds operations that run if any condition is false. */
  else<const Operations extends readonly Operation<Value | Stored>[]>(
    ...operations: Operations
  ): Transaction<Value, Then, readonly [...Else, ...Operations], Stored> {
    return new Transaction(
      this.parts,
      this.reader,
      this.conditions,
      this.thenOperations,
      [...this.elseOperations, ...this.withEncodedValues(operations)] as const,
      new BuilderStep('else', this.step),
    );
  }

  /** Encodes now, because the program may change an object before the commit. Only `commit` reports an error. */
  private withEncodedValues<Operations extends readonly Operation<Value | Stored>[]>(
    operations: Operations,
  ): Operations {
    return operations.map((operation) => {
      if (operation?.kind !== 'put' || typeof operation.value !== 'object') return operation;
      try {
        return { ...operation, codec: codecForValue(this.reader.codec, operation.value as Value) };
      } catch (error) {
        const reject = () => {
          throw error;
        };
        return { ...operation, codec: { encode: reject, decode: reject } };
      }
    }) as unknown as Operations;
  }

  /** `await` reads this property, which reveals a missing `commit`. */
  // biome-ignore lint/suspicious/noThenProperty: the property is no function, so a transaction is no thenable.
  protected get then(): undefined {
    throw new InvalidRequestError('a transaction is no promise, and does nothing without commit()');
  }

  /** Executes the transaction. */
  async commit(options: CommitOptions = {}): Promise<TransactionResult<Value, Then, Else>> {
    this.step.commit();
    checkOptions('commit', options, knownOptions.commit);
    const { namespace, codec } = this.reader;
    const request = TxnRequest.create({
      compare: compareRequests(namespace, codec, this.conditions),
      success: this.thenOperations.map((operation) => this.encode(operation)),
      failure: this.elseOperations.map((operation) => this.encode(operation)),
    });
    const all = [...this.thenOperations, ...this.elseOperations];
    const isRead = all.every(isReading);
    const policy = isRead ? callPolicies.read : options.idempotent ? callPolicies.repeatableWrite : callPolicies.write;
    const send = (own: CommitOptions) => this.parts.caller.call(Txn, request, policy, own);
    const hasTtl = all.some((operation) => ttlOf(operation) !== undefined);
    const response = await (hasTtl ? this.withLeases(all, request, options, send) : send(options));
    const { succeeded, responses } = response;
    const revision = revisionOf(response);
    const operations: readonly Operation<Value | Stored>[] = succeeded ? this.thenOperations : this.elseOperations;
    const results = operations.map((operation, i) => this.decode(operation, partOf(responses[i]), revision));
    return { succeeded, revision, results } as unknown as TransactionResult<Value, Then, Else>;
  }

  /** Puts with the same time to live share a lease. */
  private async withLeases(
    operations: readonly Operation<Value | Stored>[],
    { compare, success, failure }: etcdserverpb.TxnRequest,
    options: CommitOptions,
    send: (options: CommitOptions) => Promise<etcdserverpb.TxnResponse>,
  ): Promise<etcdserverpb.TxnResponse> {
    const { leases } = this.parts;
    const { timeoutMs, signal } = options;
    const expiring = [...success, ...failure].flatMap(({ requestPut: put }, i) => {
      const ttlSeconds = ttlOf(operations[i]);
      return ttlSeconds === undefined || put === undefined ? [] : [{ put, ttlSeconds }];
    });
    const [only] = expiring;
    // If a condition fails, the present value of the key must not live longer.
    if (only !== undefined && expiring.length === 1 && compare.length === 0 && failure.length === 0) {
      only.put.lease = await leases.ofKeys.leaseFor(only.put.key, only.ttlSeconds, { timeoutMs, signal });
      return await send(options);
    }
    const granted = new Map<number, bigint>();
    for (const { put, ttlSeconds } of expiring) {
      put.lease = granted.get(ttlSeconds) ?? (await leases.grantOnce(ttlSeconds, { timeoutMs, signal }));
      granted.set(ttlSeconds, put.lease);
    }
    let isRepeated = false;
    const onRepeat = () => {
      isRepeated = true;
      return options.onRepeat?.();
    };
    const response = await send({ ...options, onRepeat });
    const used = new Set((response.succeeded ? success : failure).map(({ requestPut }) => requestPut?.lease));
    // An earlier attempt may have run the other branch.
    if (!isRepeated) for (const id of granted.values()) if (!used.has(id)) void leases.cleanUp(id);
    return response;
  }

  private encode(
    operation: Operation<Value | Stored> & { readonly codec?: ValueCodec<Value> },
  ): etcdserverpb.RequestOp {
    const { namespace } = this.reader;
    switch (operation?.kind) {
      case 'get':
        return RequestOp.create({ requestRange: getRequest(namespace, operation.key) });
      case 'range':
        checkOptions('op.range', operation.filters, knownOptions.filters);
        return RequestOp.create({ requestRange: rangeRequest(namespace, operation.selector, operation.filters) });
      case 'put':
        checkOptions('op.put', operation.settings, knownOptions.putSettings);
        return RequestOp.create({
          requestPut: putRequest(
            { namespace, codec: operation.codec ?? this.reader.codec },
            operation.key,
            operation.value as Value,
            operation.settings,
          ),
        });
      case 'delete':
        checkOptions('op.delete', operation.settings, knownOptions.deleteSettings);
        return RequestOp.create({
          requestDeleteRange: deleteRequest(namespace, operation.selector, operation.settings),
        });
      default:
        operation satisfies never;
        throw new InvalidRequestError('each argument of do and else must be one operation of `op`');
    }
  }

  private decode(operation: Operation<unknown>, response: etcdserverpb.ResponseOp, revision: number): unknown {
    const { reader } = this;
    switch (operation.kind) {
      case 'get':
        return readRange(reader, partOf(response.responseRange)).entries[0];
      case 'range':
        return readRange(operation.filters.keysOnly ? reader.withoutValues() : reader, partOf(response.responseRange));
      case 'put':
        return readPut(reader, partOf(response.responsePut), revision);
      case 'delete':
        return readDelete(reader, partOf(response.responseDeleteRange), revision);
      default:
        return operation satisfies never;
    }
  }
}

function isReading({ kind }: Operation<unknown>): boolean {
  return kind === 'get' || kind === 'range';
}

function ttlOf(operation: Operation<unknown> | undefined): number | undefined {
  return operation?.kind === 'put' ? operation.settings.ttlSeconds : undefined;
}
