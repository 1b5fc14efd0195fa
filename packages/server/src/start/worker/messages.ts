import { CodedError, type LogFields, type LogLevel } from '@quorate/base';
import type { makeConfig } from '../../config/config.ts';
import { UsageError } from '../../config/parse.ts';
import type { RunningMember } from '../start-member.ts';

/** The worker thread starts with this data. Each later message to it is a `StopOptions`. */
export interface WorkerData {
  readonly configArguments: Parameters<typeof makeConfig>;
  readonly log: 'nothing' | 'problems' | 'all';
  /** The memory of `LogCounts`. */
  readonly logCounts: SharedArrayBuffer;
}

export type MemberIdentity = Pick<RunningMember, 'memberId' | 'clusterId' | 'clientUrls'>;

/**
 * The worker thread sends these messages. `failed` means that the start or the stop has failed, and is the last one.
 */
export type WorkerMessage =
  | {
      readonly kind: 'log';
      readonly level: LogLevel;
      readonly text: string;
      readonly fields: LogFields;
      readonly missingBefore: number;
    }
  | { readonly kind: 'ready'; readonly identity: MemberIdentity }
  | { readonly kind: 'fatal' | 'failed'; readonly error: EncodedError };

/** An error loses its class and its own properties between threads. */
interface EncodedError {
  readonly className: keyof typeof errorClasses;
  readonly properties: LogFields;
}

const errorClasses = { UsageError, CodedError, Error };

export function encodeError(thrown: unknown): EncodedError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { name, message, stack, cause } = error;
  return {
    className: (['UsageError', 'CodedError'] as const).find((one) => error instanceof errorClasses[one]) ?? 'Error',
    properties: cloneFields({ ...error, name, message, stack, ...(cause === undefined ? {} : { cause }) }),
  };
}

export function decodeError({ className, properties }: EncodedError): Error {
  return Object.assign(Reflect.construct(Error, [''], errorClasses[className]), properties);
}

/** Replaces the values that a message cannot contain with their texts. */
export function cloneFields(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => {
      try {
        return [name, structuredClone(value)];
      } catch {
        return [name, String(value)];
      }
    }),
  );
}
