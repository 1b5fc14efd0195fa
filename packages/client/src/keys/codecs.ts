import { decodeUtf8 } from '@quorate/api';
import { copyBytes, utf8ToBytes } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { parseJson, stringifyJson } from './json-text.ts';
import { checkWrite } from './repeated-conversion.ts';
import { readWith, requireSchema, type StandardSchema } from './schema.ts';
import { beginSchemaUpdate } from './schema-update.ts';
import { keepNumbers } from './stored-numbers.ts';

/** Converts between stored bytes and the values that a program uses. Both methods throw if a value is invalid. */
export interface ValueCodec<Value> {
  encode(value: Value): Uint8Array;
  /** `bytes` is valid only during this call. */
  decode(bytes: Uint8Array): Value;
}

/** Values are text in UTF-8. This is the default. */
export const text: ValueCodec<string> = {
  encode(value) {
    if (typeof value !== 'string')
      throw new InvalidValueError('the value is not a string; write other values with the codec `json()` or `bytes`');
    if (!value.isWellFormed())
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

/** The codec of a schema whose output is `Value`, and whose input is `Stored`. */
export interface JsonCodec<Value, Stored> extends ValueCodec<Value> {
  /** This property exists only for the compiler. */
  readonly types?: { readonly stored: Stored };
}

/**
 * Values are JSON. With a schema, the codec checks every value after a read and before a write. So every value that the
 * codec writes can also be read. A write throws if a read might convert the value a second time.
 *
 * ```ts
 * const users = client.namespace('users/', json(z.object({ name: z.string() })));
 * ```
 */
export function json<Value = unknown, Input = unknown>(
  schema?: StandardSchema<Value, Input>,
): JsonCodec<Value, unknown extends Input ? never : Input> {
  if (schema === undefined) return storedFormCodec(undefined) as ValueCodec<Value>;
  requireSchema('json', schema);
  const codec: ValueCodec<Value> = {
    encode(value) {
      const source = stringifyJson(value, true);
      checkWrite(schema, value, source);
      return utf8ToBytes(source);
    },
    decode: (stored) => readWith(schema, text.decode(stored)),
  };
  return withUpdate(codec, (source, isStoredForm) =>
    isStoredForm ? beginStoredUpdate(schema, source) : beginSchemaUpdate(schema, source),
  );
}

/**
 * Values are JSON in the form in which it is stored: the input of the schema, with its unknown fields. The schema only
 * checks each value. Use this codec to write values that `json(schema)` converts when it reads them.
 *
 * ```ts
 * await prices.withValues(storedJson(price)).put('tea', { cents: 1500 });
 * ```
 */
export function storedJson<Input = unknown>(schema: StandardSchema<unknown, Input>): ValueCodec<Input> {
  requireSchema('storedJson', schema);
  return storedFormCodec(schema) as ValueCodec<Input>;
}

type OptionalSchema = StandardSchema<unknown> | undefined;

function storedFormCodec(schema: OptionalSchema): ValueCodec<unknown> {
  const codec: ValueCodec<unknown> = {
    encode: (value) => utf8ToBytes(writeStoredForm(schema, value)),
    decode: (stored) => parseJson(checked(schema, text.decode(stored))),
  };
  return withUpdate(codec, (source, isStoredForm) =>
    beginStoredUpdate(schema, source === undefined || isStoredForm ? source : checked(schema, source)),
  );
}

function checked(schema: OptionalSchema, source: string): string {
  if (schema !== undefined) readWith(schema, source);
  return source;
}

const writeStoredForm = (schema: OptionalSchema, value: unknown): string =>
  checked(schema, stringifyJson(value, schema !== undefined));

/** The function also gets a value that does not fit the schema, so that it can repair the value. */
const beginStoredUpdate = (schema: OptionalSchema, source: string | undefined): JsonUpdate => ({
  given: source === undefined ? undefined : parseJson(source),
  write: (value) => writeStoredForm(schema, value),
});

interface JsonUpdate extends Omit<Update<unknown>, 'encode'> {
  /** Returns the JSON to store. */
  write(value: unknown): string;
}

function withUpdate<Value>(
  codec: ValueCodec<Value>,
  begin: (source: string | undefined, isStoredForm: boolean) => JsonUpdate,
): ValueCodec<Value> {
  const update: JsonInternals['update'] = (source, isStoredForm) => {
    const { write, ...begun } = begin(source, isStoredForm);
    const encode = (value: unknown) => {
      try {
        return utf8ToBytes(source === undefined ? write(value) : keepNumbers(source, write(value)));
      } catch (cause) {
        if (!(cause instanceof RangeError && cause.message.includes('stack'))) throw cause;
        throw new InvalidValueError('the value contains itself', { cause });
      }
    };
    return { ...begun, encode };
  };
  Object.assign(codec.decode, { [internals]: { ...codec, update } });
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
  /** If a default is the current time, a check of the result in the same millisecond does not show this. */
  mayHaveCurrentTime?(value: Value): boolean;
  encode(value: Value): Uint8Array;
}

interface UpdateCalls<Value> {
  /** The program's function. */
  readonly change: (value: Value | undefined) => Promise<Value>;
  /** Resolves when `Date.now()` has changed. */
  readonly whenClockHasTicked: () => Promise<void>;
}

interface JsonInternals extends ValueCodec<unknown> {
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
  // A program's own `decode` may reject the value. The stored form of an invalid value can be repaired.
  const isDecoded = own === undefined || (own.decode !== codec.decode && !isStoredForm);
  const given = stored && isDecoded ? codec.decode(stored) : undefined;
  const update = own?.update(stored && text.decode(stored), isStoredForm) as Update<Value> | undefined;
  return update ?? { given, encode: (value) => codec.encode(value) };
}

/** Calls the program's function, and returns its result with the bytes to store. */
export async function runUpdate<Value>(update: Update<Value>, calls: UpdateCalls<Value>): Promise<Updated<Value>> {
  const value = await calls.change(update.given);
  const encoded = copyBytes(update.encode(value));
  if (!update.mayHaveCurrentTime?.(value)) return { value, encoded };
  // The second check reads such a default with another value.
  await calls.whenClockHasTicked();
  return { value, encoded: copyBytes(update.encode(value)) };
}

/** Returns a codec that writes `value` as it is now, because the program may change it before a later write. */
export function codecForValue<Value>(codec: ValueCodec<Value>, value: Value): ValueCodec<Value> {
  const encoded = copyBytes(codec.encode(value));
  return { encode: () => encoded, decode: (stored) => codec.decode(stored) };
}
