/* What signals do to each command (docs/spec/start.md#signals). The defaults of Node.js differ from those of Go. */
import { createRequire } from 'node:module';
import { isatty } from 'node:tty';
import { endWithNpmShell, noteSignal } from './npm-shell.ts';

/** The signals that ask a program to stop. */
export const endingSignals = ['SIGINT', 'SIGTERM'] as const;

/** A Go program ignores these signals. Node.js would end, and would open its debugger at SIGUSR1. */
const ignoredSignals = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGPROF', 'SIGXCPU', 'SIGIO', 'SIGPWR'];

/** etcd ends with this exit code if it is process 1 and a signal arrives before it has a handler. */
const unhandledSignalCode = 2;

/** Node.js opens its debugger in another thread, so a signal from before the first script can take effect later. */
const debuggerCheckMs = 200;

/** Tells whether the operator has given Node.js an option that matches. */
export const hasNodeOption = (pattern: RegExp, { env, execArgv }: Pick<NodeJS.Process, 'env' | 'execArgv'>): boolean =>
  pattern.test([...execArgv, env.NODE_OPTIONS, env.QUORATE_NODE_OPTIONS].join(' '));

/** With these options, SIGUSR1 opens the debugger. */
export const debuggerOptions = /--(inspect([-_](port|brk|wait))?|debug[-_]port)(?![\w-])/;
/** With these options, V8 needs SIGPROF for its samples. */
const profilerOptions = /--(cpu[-_])?prof/;

/**
 * Node.js undoes what `nohup` has set. But `nohup` also detaches the outputs from the terminal, and on Linux the input.
 */
export function endsAtHangUp(): boolean {
  return process.platform === 'win32' || (process.platform === 'linux' ? [0, 1, 2] : [1, 2]).some(isatty);
}

/** Every entry point of the command calls this first. An embedded member never does. */
export function applySignalPolicy(): void {
  ignoreSignals();
  endOnSignals();
  endWithNpmShell();
  if (process.pid !== 1) return;
  process.on('SIGQUIT', exitAtOnce);
  if (endsAtHangUp()) process.on('SIGHUP', exitAtOnce);
}

export function ignoreSignals(): void {
  if (process.platform === 'win32') return;
  const mayDebug = hasNodeOption(debuggerOptions, process);
  const mayProfile = mayDebug || hasNodeOption(profilerOptions, process);
  const isNeeded = (signal: string) => (signal === 'SIGUSR1' && mayDebug) || (signal === 'SIGPROF' && mayProfile);
  for (const signal of ignoredSignals) if (!isNeeded(signal)) process.on(signal, () => {});
  if (!endsAtHangUp()) process.on('SIGHUP', noteSignal);
  if (!mayDebug && !process.execArgv.includes('--disable-sigusr1')) setTimeout(closeDebugger, debuggerCheckMs).unref();
}

function closeDebugger(): void {
  if (!process.features.inspector || process.versions.bun !== undefined || process.versions.deno !== undefined) return;
  const inspector: typeof import('node:inspector') = createRequire(process.execPath)('node:inspector');
  if (inspector.url() !== undefined) inspector.close();
}

/** Logs each SIGHUP that has no effect. */
export function logIgnoredHangUps(logger: { info(message: string): void }, subject: string): void {
  if (!endsAtHangUp()) process.on('SIGHUP', () => logger.info(`ignoring SIGHUP; SIGTERM stops the ${subject}`));
}

/**
 * Ends process 1 of a container at a signal, which the system does only for other processes. `stopOnSignals` or another
 * handler replaces this one.
 */
export function endOnSignals(): void {
  if (process.pid !== 1) return;
  for (const signal of endingSignals) process.once(signal, exitAtOnce);
}

export const exitAtOnce = (): void => process.exit(unhandledSignalCode);
