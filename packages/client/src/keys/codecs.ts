import { decodeUtf8 } from '@quorate/api';
import { copyBytes, describeLoss, findJsonLoss, utf8ToBytes } from '@quorate/base';
import { isThenable } from '../arguments.ts';
import { InvalidRequestError, InvalidValueError } from '../errors.ts';
import type { Warnings } from '../warnings.ts';
import { SchemaUpdate, type UpdateCalls } from './schema-update.ts';
import { hasRoundedInteger, keepNumbers } from './stored-numbers.ts';

/** Converts between stored bytes and the values that a program uses. Both methods throw if a value is invalid. */
export interface ValueCodec<Value> {
  encode(value: Value): Uint8Array;
  /** `bytes` is valid only during this call. */
  decode(bytes: Uint8Array): Value;
}

const loneSurrogate = /\p{Surrogate}/u;

/** Values are text in UTF-8. This is the default. */
export const text: ValueCodec<string> = {
  encode(value) {
    if (typeof value !== 'string')
      throw new InvalidValueError('the value is not a string; write other values with the codec `json()` or `bytes`');
    if (loneSurrogate.test(value))
      throw new InvalidValueError(
        'the text has half of a surrogate pair, which UTF-8 cannot store; use toWellFormed()',
      );
    return utf8ToBytes(value);
  },
  decode(bytes) {
    const value = decodeUtf8(bytes, 0, bytes.length);
    if (value === undefined)
      throw new InvalidValueError('the value is not text in UTF-8; read it with the codec `bytes`');
    return value;
  },
};

/** Values are bytes. */
export const bytes: ValueCodec<Uint8Array> = {
  encode(value) {
    if (ArrayBuffer.isView(value))
      return value.BYTES_PER_ELEMENT === 1 ? value : new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    throw new InvalidValueError('the value is not a Uint8Array');
  },
  decode: (value) => copyBytes(value),
};

/** A problem that a schema reports. */
interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** The interface of Standard Schema (standardschema.dev), which Zod, Valibot, ArkType and others implement. */
export interface StandardSchema<Output, Input = unknown> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The codec of a schema whose output is `Value`, and whose input is `Stored`. */
export interface JsonCodec<Value, Stored> extends ValueCodec<Value> {
  /** This property exists only for the compiler. */
  readonly types?: { readonly stored: Stored };
}

/**
 * Values are JSON. With a schema, the codec checks every value after a read and before a write. So every value that the
 * codec writes can also be read.
 *
 * ```ts
 * const users = client.namespace('users/', json(z.object({ name: z.string() })));
 * ```
 */
export function json<Value = unknown, Input = unknown>(
  schema?: StandardSchema<Value, Input>,
): JsonCodec<Value, unknown extends Input ? never : Input> {
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new InvalidRequestError('the schema of json must implement Standard Schema');
  const parse = (source: string): Value => {
    const value: unknown = JSON.parse(source);
    return schema === undefined ? (value as Value) : validate(schema, value);
  };
  const read = (source: string): Value => {
    try {
      return parse(source);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw new InvalidValueError(`the value is not JSON: ${error.message}`, { cause: error });
    }
  };
  const check = (source: string): string => {
    if (schema !== undefined) parse(source);
    return source;
  };
  const codec: ValueCodec<Value> = {
    encode: (value) => utf8ToBytes(check(stringify(value))),
    decode: (source) => read(text.decode(source)),
  };
  const update = (source: string | undefined, isStoredForm: boolean): Update<unknown> => {
    const write = (changed: string) => utf8ToBytes(source === undefined ? changed : keepNumbers(source, changed));
    // For a missing key, the function has no output to change. Its result is stored as `put` stores it.
    if (schema !== undefined && source !== undefined && !isStoredForm) {
      const update = new SchemaUpdate({ parse, stringify }, source);
      const run = (calls: UpdateCalls<unknown>) =>
        update.run(calls).then((result) => ({ value: result.value, encoded: write(result.source) }));
      return { given: update.given, encode: (value) => write(update.apply(value)), run };
    }
    return {
      given: source === undefined ? undefined : json().decode(utf8ToBytes(source)),
      encode: (value) => write(check(stringify(value))),
    };
  };
  Object.assign(codec.decode, { [internals]: { ...codec, read, update } });
  return codec;
}

interface Updated<Value> {
  readonly value: Value;
  readonly encoded: Uint8Array;
}

/** One attempt of an update. The codec and the client may come from different releases of this package. */
interface Update<Value> {
  /** The program's function gets this value. */
  readonly given: Value | undefined;
  encode(value: Value): Uint8Array;
  /** Replaces both of these for a codec that may need several calls of the function. */
  run?(calls: UpdateCalls<Value>): Promise<Updated<Value>>;
}

interface JsonInternals extends ValueCodec<unknown> {
  readonly read: (source: string) => unknown;
  readonly update: (source: string | undefined, isStoredForm: boolean) => Update<unknown>;
}

/** All copies of this package find the internals of `json` under this symbol of the function `decode`. */
const internals: unique symbol = Symbol.for('quorate.json');

/** An update must not bypass the `encode` of a program's `{ ...json(schema), encode }`, so that codec has none. */
function internalsOf({ encode, decode }: ValueCodec<unknown>): JsonInternals | undefined {
  const found = (decode as { readonly [internals]?: JsonInternals } | undefined)?.[internals];
  return found?.encode === encode ? found : undefined;
}

/** @param isStoredForm the program changes the input of a schema, and not its output */
export function beginUpdate<Value>(
  codec: ValueCodec<Value>,
  stored: Uint8Array | undefined,
  isStoredForm = false,
): Update<Value> {
  const own = internalsOf(codec);
  // The stored form of an invalid value can be repaired.
  const given = stored && !(own && isStoredForm) ? codec.decode(stored) : undefined;
  const update = own?.update(stored && text.decode(stored), isStoredForm) as Update<Value> | undefined;
  return update ?? { given, encode: (value) => codec.encode(value) };
}

/** Calls the program's function, and returns its result with the bytes to store. */
export async function runUpdate<Value>(update: Update<Value>, calls: UpdateCalls<Value>): Promise<Updated<Value>> {
  if (update.run !== undefined) return await update.run(calls);
  const value = await calls.change(update.given);
  return { value, encoded: copyBytes(update.encode(value)) };
}

/** Returns a codec that writes `value` as it is now, because the program may change it before a later write. */
export function codecForValue<Value>(codec: ValueCodec<Value>, value: Value): ValueCodec<Value> {
  const encoded = copyBytes(codec.encode(value));
  return { encode: () => encoded, decode: (stored) => codec.decode(stored) };
}

/** Returns a codec that warns if it rounds an integer. An error would stop programs that do not use that field. */
export function codecWithWarnings<Value>(codec: ValueCodec<Value>, warnings: Warnings): ValueCodec<Value> {
  const own = internalsOf(codec);
  if (own === undefined || own.decode !== codec.decode) return codec;
  const decode = (stored: Uint8Array) => {
    const source = text.decode(stored);
    const value = own.read(source) as Value;
    if (hasRoundedInteger(source))
      warnings.once('json() has rounded an integer above 2^53; update keeps its stored digits, but put does not');
    return value;
  };
  return { encode: codec.encode, decode: Object.assign(decode, { [internals]: own }) };
}

function stringify(value: unknown): string {
  if (isThenable(value)) throw new InvalidValueError('the value is a promise; await it');
  try {
    const source: string | undefined = JSON.stringify(value);
    if (source === undefined) throw new InvalidValueError('the value has no form in JSON');
    const loss = findJsonLoss(value, true);
    if (loss !== undefined) throw new InvalidValueError(`${describeLoss(loss)}, which JSON cannot store`);
    return source;
  } catch (cause) {
    if (!(cause instanceof TypeError)) throw cause;
    throw new InvalidValueError(`the value has no form in JSON: ${cause.message}`, { cause });
  }
}

function validate<Value>(schema: StandardSchema<Value>, value: unknown): Value {
  const result = schema['~standard'].validate(value);
  if (isThenable(result)) throw new TypeError('the schema is asynchronous; only synchronous ones can be used');
  if (result.issues === undefined) return result.value;
  const problems = result.issues.map(({ message, path = [] }) => {
    const names = path.map((part) => String(typeof part === 'object' ? part.key : part));
    return names.length === 0 ? message : `${names.join('.')}: ${message}`;
  });
  throw new InvalidValueError(`the value does not fit the schema: ${problems.join('; ')}`, { cause: result.issues });
}
