import type { mvccpb } from '@quorate/api';
import { delay, emptyBytes, latin1ToBytes } from '@quorate/base';
import { leaseIdOf } from '../arguments.ts';
import type { ClientParts } from '../client-parts.ts';
import { InvalidRequestError, InvalidValueError } from '../errors.ts';
import { beginUpdate, runUpdate, type ValueCodec } from '../keys/codecs.ts';
import type { PutSettings } from '../keys/operations.ts';
import { type Attempt, afterWrite } from './attempt.ts';
import type { KeyId } from './interval.ts';
import type { PendingPut } from './write-set.ts';

/** The function of `update` may return `deleteKey` or `keepKey` instead of a value. */
export type KeyAction = symbol & { readonly isKeyAction: true };

/** The function of `update` returns this value to delete the key. */
export const deleteKey: KeyAction = Symbol.for('quorate.deleteKey') as KeyAction;
/** The function of `update` returns this value to write nothing. */
export const keepKey: KeyAction = Symbol.for('quorate.keepKey') as KeyAction;

/** The function of `update`. It gets undefined for a missing key. */
export type Change<Value, Action = never> = (value: Value | undefined) => Value | Action | PromiseLike<Value | Action>;

/** The input of a schema, or else the type of the values. */
export type StoredForm<Value, Stored> = [Stored] extends [never] ? Value : Stored;

/** The options of `tx.update`. Without them, the key keeps its lease. */
export type LeaseSettings = Pick<PutSettings, 'lease' | 'keepLease' | 'ttlSeconds'>;

export interface KeyUpdate<Value> {
  readonly id: KeyId;
  readonly codec: ValueCodec<Value>;
  readonly change: Change<Value, KeyAction>;
  readonly settings: LeaseSettings;
  /** The function changes the input of a schema, and not its output. */
  readonly isStoredForm: boolean;
}

export interface UpdatedKey<Value> {
  /** The value after the update; undefined if the key does not exist then. */
  readonly value: Value | undefined;
  readonly previous: mvccpb.KeyValue | undefined;
}

/** After this time, `Date.now()` has changed. */
const clockTickMs = 2;

/** Reads a key, calls the program's function, and adds the result to the writes of the attempt. */
export async function updateKey<Value>(
  { clock }: ClientParts,
  attempt: Attempt,
  { id, codec, change, settings, isStoredForm }: KeyUpdate<Value>,
): Promise<UpdatedKey<Value>> {
  const { writes } = attempt;
  const givenLease = leaseOf(settings);
  const stored = await attempt.read(id);
  const written = writes.find(id);
  const previous = afterWrite(id, stored, written);
  const result = await runUpdate(beginUpdate(codec, previous?.value, isStoredForm), {
    change: async (value) => requireValue(await change(value)),
    whenClockHasTicked: () => delay(clock, clockTickMs),
  }).catch((error: unknown) => {
    if (isAction(error)) return error;
    throw error;
  });
  if (writes.find(id) !== written)
    throw new InvalidRequestError('the transaction has written a key during the function of its tx.update');
  // The function may have changed the object that it got.
  if (result === keepKey)
    return { value: previous && !isStoredForm ? codec.decode(previous.value) : undefined, previous };
  if (isAction(result)) {
    if (previous !== undefined) writes.delete({ key: latin1ToBytes(id), rangeEnd: emptyBytes });
    return { value: undefined, previous };
  }
  const kept = typeof written === 'object' ? written : { ...noLease, lease: previous?.lease ?? 0n };
  writes.put(id, { ...(givenLease ?? kept), value: result.encoded });
  return { value: result.value, previous };
}

const noLease = { lease: 0n, keepLease: false, ttlSeconds: undefined } as const;

/** @returns undefined if the key keeps its lease */
function leaseOf({ lease, keepLease = true, ttlSeconds }: LeaseSettings): Omit<PendingPut, 'value'> | undefined {
  if (ttlSeconds !== undefined) return { ...noLease, ttlSeconds };
  if (lease !== undefined) return { ...noLease, lease: leaseIdOf(lease) };
  return keepLease ? undefined : noLease;
}

function isAction(value: unknown): value is KeyAction {
  return value === deleteKey || value === keepKey;
}

/** Throws an action, because the codec has nothing to encode then. */
function requireValue<Value>(result: Value | KeyAction): Value {
  if (isAction(result)) throw result;
  if (result === undefined)
    throw new InvalidValueError('the function of update has returned undefined; return a value, deleteKey or keepKey');
  return result;
}
