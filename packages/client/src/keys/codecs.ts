import { decodeUtf8 } from '@quorate/api';
import { copyBytes, utf8ToBytes } from '@quorate/base';
import { isThenable } from '../arguments.ts';
import { InvalidRequestError, InvalidValueError } from '../errors.ts';
import { SchemaUpdate } from './schema-update.ts';

/** Converts between stored bytes and the values that a program uses. Both methods throw if a value is invalid. */
export interface ValueCodec<Value> {
  encode(value: Value): Uint8Array;
  /** `bytes` is valid only during this call. */
  decode(bytes: Uint8Array): Value;
}

/** Values are text in UTF-8. This is the default. */
export const text: ValueCodec<string> = {
  encode(value) {
    if (typeof value === 'string') return utf8ToBytes(value);
    throw new InvalidValueError('the value is not a string; write other values with the codec `json()` or `bytes`');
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
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** The interface of Standard Schema (standardschema.dev), which Zod, Valibot, ArkType and others implement. */
export interface StandardSchema<Output> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: unknown; readonly output: Output } | undefined;
  };
}

/**
 * Values are JSON. With a schema, the codec checks every value after a read and before a write. So every value that the
 * codec writes can also be read.
 *
 * ```ts
 * const users = client.namespace('users/', json(z.object({ name: z.string() })));
 * ```
 */
export function json<Value = unknown>(schema?: StandardSchema<Value>): ValueCodec<Value> {
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new InvalidRequestError('the schema of json must implement Standard Schema');
  const parse = (source: string): Value => {
    const value: unknown = JSON.parse(source);
    return schema === undefined ? (value as Value) : validate(schema, value);
  };
  const codec: ValueCodec<Value> = {
    encode(value) {
      const source = stringify(value);
      if (schema !== undefined) parse(source);
      return utf8ToBytes(source);
    },
    decode(source) {
      try {
        return parse(text.decode(source));
      } catch (error) {
        if (error instanceof SyntaxError) {
          throw new InvalidValueError(`the value is not JSON: ${error.message}`, { cause: error });
        }
        throw error;
      }
    },
  };
  if (schema !== undefined) {
    updateEncoders.set(codec, (stored, value) =>
      utf8ToBytes(new SchemaUpdate(parse).apply(text.decode(stored), value, stringify)),
    );
  }
  return codec;
}

/**
 * The codecs with a schema. This is no method of the codec, because a program's `{ ...json(schema), encode }` would
 * inherit the method, and `update` would then bypass that `encode`.
 */
const updateEncoders = new WeakMap<object, (stored: Uint8Array, value: unknown) => Uint8Array>();

/** Returns the codec that writes a changed version of the stored value. */
export function codecForUpdate<Value>(codec: ValueCodec<Value>, stored: Uint8Array | undefined): ValueCodec<Value> {
  const encode = updateEncoders.get(codec);
  if (encode === undefined || stored === undefined) return codec;
  return { encode: (value) => encode(stored, value), decode: codec.decode };
}

function stringify(value: unknown): string {
  if (isThenable(value)) throw new InvalidValueError('the value is a promise; await it');
  try {
    const source: string | undefined = JSON.stringify(value);
    if (source === undefined) throw new InvalidValueError('the value has no form in JSON');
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
