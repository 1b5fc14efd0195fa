import { CodedError, type Reason, shareErrorClass } from '@quorate/base';
import { type Flag, flags } from './flag-table.ts';
import { flagHint } from './name-hints.ts';
import { checkValue, expectedValue } from './values.ts';

/** The values by flag name, in the syntax of the flag, and the source of each value. */
export interface RawSettings {
  /** An error that applies only at the first start. A member that already has data can start with these settings. */
  firstStartProblem?: string;
  readonly values: Map<string, string>;
  readonly sources: Map<string, 'flag' | 'environment' | 'file'>;
  /**
   * These messages describe the sources of the settings. The program may log them before it creates the logger that the
   * settings describe.
   */
  readonly notes: SettingNote[];
  /** Warnings about the settings themselves. The program logs them after it has created the configured logger. */
  readonly warnings: SettingNote[];
}

/** A log line that is recorded while the settings are read, before a logger exists. */
export interface SettingNote {
  readonly level: 'info' | 'warn';
  readonly message: string;
  readonly fields?: Readonly<Record<string, unknown>>;
}

export function emptySettings(): RawSettings {
  return { values: new Map(), sources: new Map(), notes: [], warnings: [] };
}

/**
 * Selects how the program reports an invalid configuration:
 * - `usage`: it prints the message and the usage text,
 * - `help`: it prints the usage text and all flags,
 * - `verify`: it logs `failed to verify flags`,
 * - `fatal`: it logs the message at level fatal,
 * - `plain`: it prints the message to stderr.
 */
export type ReportFormat = 'usage' | 'help' | 'verify' | 'fatal' | 'plain';

/** The data of a `UsageError`. */
export interface UsageErrorData {
  readonly exitCode: number;
  /** Fields of the log entry. `hint` suggests a correct setting. The hint is also printed with the usage text. */
  readonly fields?: Readonly<Record<string, unknown>>;
}

/** Describes an error to a person. Programs get the message, which is that of etcd. */
export interface Explanation {
  /** Replaces the message. */
  readonly problem?: string | undefined;
  /** Says in a full sentence what to do. */
  readonly advice?: string | undefined;
  /** Chooses the advice from the table, unless `advice` is set. */
  readonly reason?: Reason | undefined;
}

/** The settings are invalid. */
export class UsageError extends CodedError<'config/usage', UsageErrorData> {
  readonly format: ReportFormat;
  readonly explanation: Explanation;

  constructor(
    message: string,
    exitCode: number,
    format: ReportFormat,
    fields: Readonly<Record<string, unknown>> = {},
    explanation: Explanation = {},
  ) {
    super('config/usage', message, { data: { exitCode, fields }, reason: explanation.reason });
    this.format = format;
    this.explanation = explanation;
  }
}
shareErrorClass(UsageError, 'UsageError');

/** The command line has a word that is neither a flag nor the value of a flag. */
export class ExtraArgumentError extends UsageError {
  /** The index of the word among the arguments. */
  readonly position: number;

  constructor(word: string, position: number) {
    super(`${JSON.stringify(word)} is not a valid flag`, 1, 'verify');
    this.position = position;
  }
}
shareErrorClass(ExtraArgumentError, 'ExtraArgumentError');

/** The command line has a flag that a member does not have. */
export class UnknownFlagError extends UsageError {
  readonly flag: string;

  constructor(flag: string, hint: string | undefined) {
    const explanation = { problem: `a member has no flag --${flag}` };
    super(`flag provided but not defined: -${flag}`, 2, 'usage', hint === undefined ? {} : { hint }, explanation);
    this.flag = flag;
  }
}
shareErrorClass(UnknownFlagError, 'UnknownFlagError');

/** Explains an invalid value. @param setting the flag or the variable, as the user has written it */
export function invalidValue(setting: string, flag: Flag, value: string): Explanation {
  return {
    problem: `${JSON.stringify(value)} is not a valid value for ${setting}`,
    advice: `Use ${expectedValue(flag)}.`,
  };
}

const byName = new Map(flags.map((flag) => [flag.name, flag]));

/** Returns the flag with this name if the command line accepts it. */
function findFlag(name: string): Flag {
  const flag = byName.get(name);
  if (flag) return flag;
  if (name === 'h' || name === 'help') throw new UsageError('', 0, 'help');
  throw new UnknownFlagError(name, flagHint(name));
}

function parseFlag(settings: RawSettings, args: readonly string[], position: number): number {
  const argument = args[position] as string;
  const match = /^--?([^=]*)(?:=(.*))?$/s.exec(argument);
  const name = match?.[1] ?? '';
  if (name === '' || name.startsWith('-')) throw new UsageError(`bad flag syntax: ${argument}`, 2, 'usage');
  const flag = findFlag(name);
  let value = match?.[2];
  let consumed = 1;
  if (value === undefined) {
    if (flag.kind === 'bool' || flag.kind === 'ignored') value = 'true';
    else if (position + 1 < args.length) {
      value = args[position + 1] as string;
      consumed = 2;
    } else {
      const explanation = { problem: `--${name} needs a value`, advice: `Add ${expectedValue(flag)}.` };
      throw new UsageError(`flag needs an argument: -${name}`, 2, 'usage', {}, explanation);
    }
  }
  const checked = checkValue(flag, value);
  if ('reason' in checked) {
    const problem = flag.kind === 'bool' ? 'invalid boolean value' : 'invalid value';
    const flagText = flag.kind === 'bool' ? `-${name}` : `flag -${name}`;
    const message = `${problem} ${JSON.stringify(value)} for ${flagText}: ${checked.reason}`;
    throw new UsageError(message, 2, 'usage', {}, invalidValue(`--${name}`, flag, value));
  }
  const earlier = flag.isRepeatable ? settings.values.get(name) : undefined;
  settings.values.set(name, earlier ? `${earlier},${checked.value}` : checked.value);
  settings.sources.set(name, 'flag');
  return consumed;
}

/**
 * Reads flags in Go's syntax: `-flag` or `--flag`, with `=value` or the value as the next word. A boolean value needs
 * `=`.
 * @throws UsageError
 */
export function parseArguments(args: readonly string[]): RawSettings {
  const settings = emptySettings();
  let position = 0;
  while (position < args.length) {
    const argument = args[position] as string;
    if (argument === '--') {
      position++;
      break;
    }
    if (!argument.startsWith('-') || argument === '-') break;
    position += parseFlag(settings, args, position);
  }
  const extra = args[position];
  if (extra !== undefined) throw new ExtraArgumentError(extra, position);
  return settings;
}
