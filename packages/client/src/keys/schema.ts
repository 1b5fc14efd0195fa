import { isThenable } from '../arguments.ts';
import { InvalidRequestError, InvalidValueError } from '../errors.ts';
import type { Path } from './fingerprint.ts';
import { parseJson } from './json-text.ts';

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

/** @throws InvalidRequestError */
export function requireSchema(call: string, schema: StandardSchema<unknown>): void {
  if (typeof schema?.['~standard']?.validate !== 'function')
    throw new InvalidRequestError(`the schema of ${call} must implement Standard Schema`);
}

/** Returns the output of the schema for a JSON text, or its issues. Each call has objects of its own. */
export function validate<Value>(schema: StandardSchema<Value>, source: string): SchemaResult<Value> {
  const result = schema['~standard'].validate(parseJson(source));
  if (isThenable(result)) throw new TypeError('the schema is asynchronous; only synchronous ones can be used');
  return result;
}

/** ArkType's arrays are subclasses, which `map` would copy. */
export const pathOf = ({ path = [] }: SchemaIssue): Path =>
  Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));

/** Returns the output of the schema for a JSON text. @throws InvalidValueError */
export function readWith<Value>(schema: StandardSchema<Value>, source: string): Value {
  const result = validate(schema, source);
  if (result.issues === undefined) return result.value;
  throw misfit(result.issues);
}

export function misfit(issues: readonly SchemaIssue[], advice = ''): InvalidValueError {
  const problems = Array.from(issues, (issue) => [pathOf(issue).join('.'), issue.message].filter(Boolean).join(': '));
  return new InvalidValueError(`the value does not fit the schema: ${problems.join('; ')}${advice}`, { cause: issues });
}
