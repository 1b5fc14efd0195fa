import type { Reason } from './advice.ts';
import { shareErrorClass } from './share-error-class.ts';

/** The reason why a member must not run with its files. */
export interface Damage {
  /**
   * - `unusable`: the files cannot be read, or do not belong together
   * - `different`: the files are intact, but the other members have other data. The data of another history looks like
   *   this too.
   * - `ahead`: the files have entries or revisions that the others lack. Only an operator may give them up.
   */
  readonly kind: 'unusable' | 'different' | 'ahead';
  /** It is undefined if no single file is at fault. */
  readonly place?: 'log' | 'database' | 'snapshot' | undefined;
  readonly text: string;
}

/** Marks an error as a sign of damaged files. The default of `text` is the message. */
export type DamageMark = Omit<Damage, 'text'> & { readonly text?: string };

/**
 * An operational error, for example bad input, an exceeded limit, a missing file or a failing disk. Callers check
 * `code`, which is stable, and never parse `message`. `data` holds typed details that belong to the code.
 */
export class CodedError<Code extends string = string, Data = unknown> extends Error {
  readonly code: Code;
  readonly data: Data | undefined;
  /** Chooses the advice if the code stands for several mistakes. */
  readonly reason: Reason | undefined;
  declare readonly damage?: DamageMark;

  constructor(
    code: Code,
    message: string,
    options: { data?: Data; cause?: unknown; reason?: Reason | undefined; damage?: DamageMark | undefined } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CodedError';
    this.code = code;
    this.data = options.data;
    this.reason = options.reason;
    if (options.damage !== undefined) this.damage = options.damage;
  }
}
shareErrorClass(CodedError, 'CodedError');

/** Returns the damage that an error or its cause shows. A failing system call shows none. */
export function findDamage(error: unknown): Damage | undefined {
  if (!(error instanceof CodedError)) return undefined;
  return error.damage === undefined ? findDamage(error.cause) : { text: error.message, ...error.damage };
}

/** Throws the error again, unless it shows damaged files. */
export function ignoreDamage(error: unknown): undefined {
  if (findDamage(error) === undefined) throw error;
  return undefined;
}

/** Tells whether `error` is a {@link CodedError} with this code. */
export function hasCode(error: unknown, code: string): boolean {
  return error instanceof CodedError && error.code === code;
}

/** Returns the message of any thrown value. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the result of `action`, or undefined if it throws. */
export function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
