import type { Readable, Writable } from 'node:stream';
import { type Reason, reasonOf } from '@quorate/base';
import type { Explanation } from 'quorate/config';
import type { Flag, FlagValues } from './flag.ts';

/** The parts of a process that a command uses. An output with `isTTY` is read by a person. */
export interface Program {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: Writable & { readonly isTTY?: boolean; readonly columns?: number; readonly rows?: number };
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly env: NodeJS.ProcessEnv;
  /**
   * `stdout` is a terminal, even if a program may read it, as with `kubectl exec -it`. It must get no control
   * characters of users.
   */
  readonly hasTerminal?: boolean;
  /** Sets the exit code for uncaught errors, such as a failed write to `stdout`. */
  readonly setCrashCode?: (code: number) => void;
  /** Ends the process at once, which open connections and files would keep alive. */
  readonly exit?: (code: number) => void;
}

/** The command line, after its flags have been read. */
export interface Invocation {
  readonly program: Program;
  /** The arguments without flags. */
  readonly args: readonly string[];
  /** The number of arguments before `--`; undefined if there is no `--`. */
  readonly argsBeforeDashes: number | undefined;
  readonly flags: FlagValues;
  /** The names of the command and its parents, for example `etcdctl lease grant`. */
  readonly path: string;
  /** All commands of the program, for those that describe the others. */
  readonly tree: CommandTree;
}

/** A program with subcommands, such as etcdctl. */
export interface CommandTree {
  /** The name that messages and help texts show. */
  readonly program: string;
  readonly root: Command;
  readonly help: HelpStyle;
  /** Loads another program, whose commands people look for in this one. */
  readonly related?: () => Promise<CommandTree>;
}

export interface HelpStyle {
  /** The flags of the root are listed by a command of their own, not in every help text. */
  readonly hidesRootFlags: boolean;
  /** The last line of every help text. */
  readonly footer?: string;
  /** A wrong command line has its error also below the usage, where a long usage does not hide it. */
  readonly repeatsErrors?: boolean;
}

export interface Command {
  readonly name: string;
  /** What follows the name in the first line of the help, for example `<key> [range_end]`. */
  readonly usage?: string;
  /** Describes the command in the list of its parent. */
  readonly summary: string;
  /** Replaces the summary in the help of the command itself. */
  readonly description?: string;
  readonly examples?: string;
  /** The heading above the command in the help of its parent. */
  readonly group?: string;
  /** Only older versions of etcd's tool have the command. It makes no abbreviation of another command ambiguous. */
  readonly isLegacy?: boolean;
  /** A person who writes one of these unknown names gets this command as a suggestion. */
  readonly suggestFor?: readonly string[];
  readonly flags?: readonly Flag[];
  /** These flags belong to the subcommands too. */
  readonly sharedFlags?: readonly Flag[];
  readonly commands?: readonly Command[];
  /** The only values of the argument, for the completion of the shell. */
  readonly choices?: readonly string[];
  /** Returns a problem with the number or the values of the arguments, which is shown with the usage. */
  readonly argumentProblem?: (args: readonly string[], path: string) => string | undefined;
  /** The command refuses the arguments after the first `count`, which etcd's tool ignores. */
  readonly usedArguments?: UsedArguments;
  /** Replaces the exit code 1 of errors, for a command that reports a difference with that code. */
  readonly failureCode?: number;
  readonly run?: Run;
}

export interface UsedArguments {
  readonly count: number;
  /** Replaces the usage in the refusal. */
  readonly advice?: (args: readonly string[]) => string;
}

export type Run = (invocation: Invocation) => void | Promise<void>;

/** Returns the functions of a module by name. Only a command that runs loads its module. */
export function lazyModule<Module>(load: () => Promise<Module>) {
  type RunName = { [Name in keyof Module]: Module[Name] extends Run ? Name : never }[keyof Module];
  return (name: RunName): Run =>
    async (invocation) =>
      ((await load())[name] as Run)(invocation);
}

export const exactArguments = (count: number) => (args: readonly string[]) =>
  args.length === count ? undefined : `accepts ${count} arg(s), received ${args.length}`;

export const maximumArguments = (count: number) => (args: readonly string[]) =>
  args.length <= count ? undefined : `accepts at most ${count} arg(s), received ${args.length}`;

/** The command fails: the program prints `Error: ` and the message, and ends with this code. */
export class ExitError extends Error {
  readonly exitCode: number;
  /** Only a person at a terminal sees the explanation. */
  readonly explanation: Explanation;

  constructor(exitCode: number, message: string, options: ErrorOptions & Explanation = {}) {
    super(message, options);
    this.exitCode = exitCode;
    const { problem, advice, reason = reasonOf(options.cause) } = options;
    this.explanation = { problem, advice, reason };
  }
}

/** The exit codes of etcd's tools. */
export const exitCodes = {
  failure: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;

export const badFeature = (message: string, reason?: Reason): ExitError =>
  new ExitError(exitCodes.badFeature, message, { reason });

/** Ends a comparison that has found a difference, with the exit code 1. */
export class DifferenceExit extends Error {}

/** Ends the command with a code, after it has printed all that it has to say. */
export class SilentExit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit code ${exitCode}`);
    this.exitCode = exitCode;
  }
}
