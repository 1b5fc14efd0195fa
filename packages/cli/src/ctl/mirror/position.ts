/*
 * The value of the position key is JSON:
 *
 *     {"quorateMirror":1,"writer":"7587…","sequence":12,"position":{"source":{"revision":57,…},…}}
 *
 * `writer` is a lease that the running mirror renews. Together with `sequence`, it makes each value unique.
 */
import { etcdserverpb, type History, services } from '@quorate/api';
import { attempt, equalBytes } from '@quorate/base';
import { bytes, type CallOptions, type Client, PermissionDeniedError, UnknownOutcomeError } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { isTooLarge } from '../transfer/cluster.ts';

const { Txn } = services.KV.methods;
const { Compare, CompareTarget, PutRequest, RangeRequest, RequestOp } = etcdserverpb;

const marker = Buffer.from('{"quorateMirror":');
const version = 1;
/** The client may repeat a transaction after a lost response, because its condition holds only once. */
const policy = { isWrite: true, isRepeatable: true, needsLeader: true } as const;

/** The point in the source's history up to which the destination has all changes. */
export interface Position {
  readonly source: History & { readonly revision: number };
  /** The number of keys that the source has at this revision. */
  readonly keys?: number | undefined;
  /** One of these keys, in Latin-1, with the revision of its put. */
  readonly lastPut?: { readonly key: string; readonly revision: number } | undefined;
  /** The value of `--rev`, or 0. */
  readonly firstRevision: number;
  /** This run or an earlier run has copied the puts from this revision on. */
  readonly copiedFrom: number;
}

interface Stored {
  readonly quorateMirror: number;
  readonly writer: string;
  readonly sequence: number;
  readonly position: Position | undefined;
}

/** Tells whether a value is the position of any mirror. */
export const isPosition = (value: Uint8Array): boolean => equalBytes(value.subarray(0, marker.length), marker);

function decode(value: Uint8Array | undefined): Stored | undefined {
  if (value === undefined || !isPosition(value)) return undefined;
  const stored = attempt(() => JSON.parse(Buffer.from(value).toString()) as Stored);
  return stored?.quorateMirror === version ? stored : undefined;
}

function writerOf(value: Uint8Array | undefined): bigint | undefined {
  const writer = decode(value)?.writer;
  return writer === undefined ? undefined : BigInt(writer);
}

/** The destination was restored, or another process has written the position. */
export class PositionChangedError extends Error {
  /** The lease of the process that has written the current value. */
  readonly writer: bigint | undefined;

  constructor(value: Uint8Array | undefined) {
    super('the position in the destination has changed, as after a restore');
    this.writer = writerOf(value);
  }
}

interface DestinationOptions {
  /** Without a key, the position is kept only in memory. */
  readonly positionKey: Uint8Array | undefined;
  readonly writer: bigint;
  readonly operationsMax: number;
  readonly call: CallOptions;
}

/** Writes changes together with the position. Each write applies only if the position key has the expected value. */
export class Destination {
  position: Position | undefined;
  private readonly client: Client;
  private readonly options: DestinationOptions;
  private expected: Uint8Array | undefined;
  private sequence = 0;

  constructor(client: Client, options: DestinationOptions, remembered: Position | undefined) {
    this.client = client;
    this.options = options;
    this.position = remembered;
  }

  /** The lease of the process that has written the expected value. */
  get writer(): bigint | undefined {
    return writerOf(this.expected);
  }

  /** Reads the position, and expects its value from now on. */
  async load(): Promise<Position | undefined> {
    const { positionKey } = this.options;
    if (positionKey === undefined) return this.position;
    this.expected = await this.read(positionKey);
    const stored = decode(this.expected);
    if (this.expected !== undefined && stored === undefined)
      throw this.unusable(positionKey, 'which has another value');
    this.position = stored?.position;
    return this.position;
  }

  /** @throws PositionChangedError */
  async verify(): Promise<void> {
    const { positionKey } = this.options;
    const value = positionKey && (await this.read(positionKey));
    if (!isSameValue(value, this.expected)) throw new PositionChangedError(value);
  }

  /** @throws PositionChangedError */
  async commit(operations: etcdserverpb.RequestOp[], position: Position | undefined): Promise<void> {
    const { positionKey: key, writer, operationsMax } = this.options;
    if (key === undefined) {
      if (operations.length > 0) await this.send({ success: operations });
    } else {
      const stored: Stored = { quorateMirror: version, writer: `${writer}`, sequence: ++this.sequence, position };
      const value = Buffer.from(JSON.stringify(stored));
      const put = RequestOp.create({ requestPut: PutRequest.create({ key, value }) });
      // A revision that leaves no room for the position stays in one transaction. To repeat it is harmless.
      const hasRoom = operations.length < operationsMax;
      try {
        if (operations.length > 0)
          await this.sendIfExpected(key, hasRoom ? [...operations, put] : operations, hasRoom ? value : this.expected);
      } catch (error) {
        if (operations.length > 1 || !isTooLarge(error)) throw error;
        // A value at the size limit of a request leaves no room for the condition either.
        await this.verify();
        await this.send({ success: operations });
      }
      if (this.expected !== value)
        await this.sendIfExpected(key, [put], value).catch((error) => this.explain(key, error));
    }
    this.position = position;
  }

  private async sendIfExpected(key: Uint8Array, success: etcdserverpb.RequestOp[], next: Uint8Array | undefined) {
    const value = this.expected;
    const compare = [Compare.create(value ? { key, target: CompareTarget.VALUE, value } : { key, version: 0 })];
    const failure = [RequestOp.create({ requestRange: RangeRequest.create({ key }) })];
    const { succeeded, responses } = await this.send({ compare, success, failure });
    const found = responses[0]?.responseRange?.kvs[0]?.value;
    // If the key has the next value, the response to an earlier attempt was lost.
    if (!succeeded && !isSameValue(found, next)) throw new PositionChangedError(found);
    this.expected = next;
  }

  private async send(request: Partial<etcdserverpb.TxnRequest>): Promise<etcdserverpb.TxnResponse> {
    try {
      return await this.client.call(Txn, Txn.request.create(request), { ...this.options.call, policy });
    } catch (error) {
      throw error instanceof UnknownOutcomeError ? (error.cause ?? error) : error;
    }
  }

  private async read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const reading = this.client.withValues(bytes).get(key, this.options.call);
    return (await reading.catch((error) => this.explain(key, error)))?.value;
  }

  private explain(key: Uint8Array, error: unknown): never {
    if (!(error instanceof PermissionDeniedError)) throw error;
    const grant = `Run "role grant-permission ROLE readwrite ${Buffer.from(key)}" at the destination, or add`;
    throw this.unusable(key, 'which the user may not read and write', grant);
  }

  private unusable(key: Uint8Array, problem: string, remedy = 'Add'): ExitError {
    return new ExitError(
      exitCodes.failure,
      `the mirror keeps its position in the key ${goQuote(key)} of the destination, ${problem}. ${remedy} one of these flags:
  --position-key=KEY    keeps the position in another key
  --position-key=none   keeps no position, so a restart misses the deletes that the source has made meanwhile`,
    );
  }
}

const isSameValue = (one: Uint8Array | undefined, other: Uint8Array | undefined): boolean =>
  one === undefined || other === undefined ? one === other : equalBytes(one, other);
