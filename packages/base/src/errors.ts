import type { Reason } from './advice.ts';

/**
 * An operational error, for example bad input, an exceeded limit, a missing file or a failing disk. Callers check
 * `code`, which is stable, and never parse `message`. `data` holds typed details that belong to the code.
 */
export class CodedError<Code extends string = string, Data = unknown> extends Error {
  readonly code: Code;
  readonly data: Data | undefined;
  /** Chooses the advice if the code stands for several mistakes. */
  readonly reason: Reason | undefined;

  constructor(
    code: Code,
    message: string,
    options: { data?: Data; cause?: unknown; reason?: Reason | undefined } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CodedError';
    this.code = code;
    this.data = options.data;
    this.reason = options.reason;
  }
}

/** Tells whether `error` is a {@link CodedError} with this code. */
export function hasCode(error: unknown, code: string): boolean {
  return error instanceof CodedError && error.code === code;
}

/** Returns the message of any thrown value. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
