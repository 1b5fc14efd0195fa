import type { LoggerOptions, ProgramLogger } from '@quorate/telemetry/node';
import { printable } from '@quorate/text-formats';
import type { MemberConfig, RawSettings } from 'quorate/config';
import { describeError, isListenError, stackOf } from './describe-error.ts';
import { portOwner } from './port-owner.ts';
import { isReadByPerson } from './shell-session.ts';

/**
 * Returns the settings of the log for a person who starts a member from the shell of a terminal: readable lines, and of
 * the usual messages only warnings. Log flags change that. Everywhere else the log is that of etcd.
 */
export function readableLog(options: LoggerOptions, settings: RawSettings): LoggerOptions {
  const isShown =
    isReadByPerson(process.stderr) && options.outputs.every((name) => name === 'default' || name === 'stderr');
  if (!isShown || settings.values.has('log-format')) return options;
  return { ...options, format: 'terminal', level: settings.values.has('log-level') ? options.level : 'warn' };
}

/** These warnings are about defaults, which are right for a first try. */
const aboutDefaults = [
  'Running http and grpc server on single port.',
  "it isn't recommended to use default name",
  "'data-dir' was empty",
  'simple token is not cryptographically signed',
];

/** Logs each warning of the start once, and none about defaults. */
export class StartLog implements ProgramLogger {
  private readonly inner: ProgramLogger;
  private readonly seen = new Set<string>();
  private isStarting = true;

  constructor(inner: ProgramLogger) {
    this.inner = inner;
  }

  readonly debug: ProgramLogger['debug'] = (message, fields) => this.inner.debug(message, fields);
  readonly info: ProgramLogger['info'] = (message, fields) => this.inner.info(message, fields);
  readonly error: ProgramLogger['error'] = (message, fields) => this.inner.error(message, fields);
  readonly fatal: ProgramLogger['fatal'] = (message, fields) => this.inner.fatal(message, fields);
  readonly flush: ProgramLogger['flush'] = () => this.inner.flush();

  readonly warn: ProgramLogger['warn'] = (message, fields) => {
    if (this.isStarting) {
      if (this.seen.has(message) || aboutDefaults.some((start) => message.startsWith(start))) return;
      this.seen.add(message);
    }
    this.inner.warn(message, fields);
  };

  /** Tells the person what a long start does, because the terminal shows only the warnings of the log. */
  progress(text: string): void {
    if (this.isStarting) process.stderr.write(`Quorate is starting: ${text}.\n`);
  }

  /** Tells the person that the member is ready. */
  ready(clientUrls: readonly string[], config: MemberConfig): void {
    this.isStarting = false;
    process.stderr.write(readyText(clientUrls, config.dataDir));
  }

  /** Tells why there is no member. */
  failed(error: unknown): void {
    const { stacktrace } = stackOf(error);
    const details = stacktrace === undefined ? '' : `${stacktrace.split('\n').map(printable).join('\n')}\n`;
    process.stderr.write(`quorate cannot start: ${failureText(error)}\n${details}`);
  }
}

export function readyText(clientUrls: readonly string[], dataDir: string): string {
  const [url = ''] = clientUrls;
  const test = url.startsWith('http://') ? ` Try it in a browser, or with curl ${url}/health.` : '';
  return `Quorate is ready on ${printable(clientUrls.join(', '))}, with its data in ${printable(dataDir)}.${printable(test)} Stop: Ctrl-C.\n`;
}

/** Returns the reason in the words of a person, if it is one of the usual ones. */
export function failureText(error: unknown): string {
  const cause = rootCause(error);
  if (
    isListenError(cause) &&
    (cause as NodeJS.ErrnoException).code === 'EADDRINUSE' &&
    typeof cause.port === 'number'
  ) {
    const owner = portOwner(cause.port);
    const by = owner === undefined ? 'another process' : `${owner.name} (process ${owner.pid})`;
    return printable(`port ${cause.port} of ${cause.address} is in use by ${by}`);
  }
  return printable(describeError(error));
}

function rootCause(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? rootCause(error.cause) : error;
}
