/**
 * An operational error, for example bad input, an exceeded limit, a missing file or a failing disk. Callers check
 * `code`, which is stable, and never parse `message`. `data` holds typed details that belong to the code.
 */
export class CodedError<Code extends string = string, Data = unknown> extends Error {
  readonly code: Code;
  readonly data: Data | undefined;

  constructor(code: Code, message: string, options: { data?: Data; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CodedError';
    this.code = code;
    this.data = options.data;
  }
}

/** Tells whether `error` is a {@link CodedError} with this code. */
export function hasCode(error: unknown, code: string): boolean {
  return error instanceof CodedError && error.code === code;
}

/** Returns the message of any thrown value. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
