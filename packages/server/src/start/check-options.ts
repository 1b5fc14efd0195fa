import { fileURLToPath } from 'node:url';
import {
  CodedError,
  isRecord,
  OptionProblem,
  type OptionRules,
  optionRules,
  readOptions,
  refuseOption,
} from '@quorate/base';
import type { TlsSettings } from '@quorate/tls';
import { flags } from '../config/flag-table.ts';
import { nearestName } from '../config/name-hints.ts';
import type { QuorateOptions, QuorateWorkerOptions } from './quorate-options.ts';
import type { StopOptions } from './running-member.ts';

/** The options have been checked. They have texts instead of URL objects and other values. */
export interface CheckedOptions extends Omit<QuorateOptions, 'dataDir' | 'clientUrls' | 'peerUrls' | 'flags'> {
  readonly worker?: boolean;
  readonly dataDir?: string;
  readonly clientUrls?: readonly string[];
  readonly peerUrls?: readonly string[];
  readonly flags: Readonly<Record<string, string>>;
}

const { boolean, func, logger, methods, notNegative, object, omittable, optional, signal, text, texts, where } =
  optionRules;

const tlsFile = omittable((value, name) => {
  const path = readPath(value, name);
  if (path.includes('-----BEGIN')) throw new OptionProblem(`${name} must be the path of a file, not its content`);
  return path;
});

/** No setting may be `undefined`, because most defaults check less than the program has asked for. */
const tls = object<TlsSettings>(
  {
    certFile: tlsFile,
    keyFile: tlsFile,
    clientCertFile: tlsFile,
    clientKeyFile: tlsFile,
    trustedCaFile: tlsFile,
    clientCertAuth: omittable(boolean),
    crlFile: tlsFile,
    allowedCommonNames: omittable(texts),
    allowedHostnames: omittable(texts),
    serverName: omittable(text),
    skipClientSanVerification: omittable(boolean),
    autoTls: omittable(boolean),
    cipherSuites: omittable(texts),
    minVersion: omittable(text),
    maxVersion: omittable(text),
  },
  nearestHint,
);

const isSize = (value: unknown) => (typeof value === 'number' ? value >= 0 : typeof value === 'string');

const rules: OptionRules<QuorateOptions & QuorateWorkerOptions> = {
  dataDir: optional(readPath),
  inMemory: optional(boolean),
  disk: optional(methods('open', 'list', 'makeDirectory')),
  memoryLimit: optional(where('a number or a size', isSize)),
  predecessorWaitMs: optional(notNegative),
  autopilot: optional(boolean),
  clientUrls: optional(readUrls),
  // Without peers the member would form a cluster of its own.
  peerUrls: omittable(readUrls),
  clientTls: optional(tls),
  peerTls: optional(tls),
  flags: optional(readFlags),
  logger: optional(logger),
  quiet: optional(boolean),
  onFatal: optional(func),
  worker: optional(boolean),
  signal: optional(signal),
};

const stopRules: OptionRules<StopOptions> = { graceful: optional(boolean) };

const flagNames: ReadonlySet<string> = new Set(flags.map(({ name }) => name));

const optionError = (message: string): CodedError => new CodedError('embed/option', message);

/** @throws CodedError `embed/option` with the name of the option and the expected value */
export function checkOptions(options: QuorateOptions): CheckedOptions {
  const checked: CheckedOptions = { flags: {}, ...readOptions(options, rules, optionError, optionHint) };
  const problem = problemWithPlace(options, checked) ?? problemWithUnsetTls(options, checked);
  if (problem !== undefined) throw optionError(problem);
  return checked;
}

/** `process.once('SIGTERM', member.stop)` passes the name of the signal, which stands for no options. */
export function checkStopOptions(options: StopOptions | string = {}): StopOptions {
  return typeof options === 'string' && options.startsWith('SIG') ? {} : readOptions(options, stopRules, optionError);
}

/** The data must be where the options seem to put it. */
function problemWithPlace(
  given: QuorateOptions,
  { dataDir, inMemory, disk, worker, flags }: CheckedOptions,
): string | undefined {
  const directory = flags['data-dir'] ?? dataDir;
  if (directory === '') return 'the data directory must not be an empty string';
  if (directory !== (dataDir ?? directory)) return 'dataDir and the flag data-dir differ: set only one of them';
  if (disk !== undefined)
    return worker ? 'a worker cannot use the disk of another thread: use dataDir or inMemory' : undefined;
  if (inMemory) {
    if (directory === undefined && !flags['wal-dir']) return undefined;
    return 'inMemory writes nothing to a directory: set either inMemory or the directory';
  }
  const unset = (['dataDir', 'inMemory', 'disk'] as const).find((name) => name in given && given[name] === undefined);
  if (directory !== undefined || unset === undefined) return undefined;
  return `${unset} is undefined, so the member has no place for its data: set dataDir, or inMemory: true`;
}

/** Without URLs, only `clientTls` decides whether the member serves plain text. */
function problemWithUnsetTls(
  given: QuorateOptions,
  { clientTls, clientUrls, flags }: CheckedOptions,
): string | undefined {
  if (!('clientTls' in given) || (clientTls ?? clientUrls ?? flags['listen-client-urls']) !== undefined)
    return undefined;
  return 'clientTls is undefined; to serve without TLS, leave the option out, or set clientUrls';
}

function nearestHint(name: string, known: readonly string[]): string | undefined {
  const nearest = nearestName(name, known);
  return nearest && `did you mean ${nearest}?`;
}

function optionHint(name: string, known: readonly string[]): string | undefined {
  const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return flagNames.has(flag) ? `did you mean flags: { '${flag}': … }?` : nearestHint(name, known);
}

function readPath(value: unknown, name: string): string {
  if (value instanceof URL && value.protocol === 'file:') return fileURLToPath(value);
  return typeof value === 'string' ? value : refuseOption(name, 'a path', value);
}

/** One URL stands for a list with that URL. */
function readUrls(value: unknown, name: string): readonly string[] {
  const urls: unknown = typeof value === 'string' || value instanceof URL ? [value] : value;
  if (!Array.isArray(urls)) refuseOption(name, "a list of URLs, such as ['http://127.0.0.1:2379']", value);
  if (urls.length === 0) throw new OptionProblem(`${name} must not be an empty list`);
  return Array.from(urls, (url) => {
    if (typeof url === 'string' && url !== '') return url;
    return url instanceof URL ? textOfUrl(url) : refuseOption(`each of ${name}`, 'a URL', url);
  });
}

/** Returns the URL without the slash that a URL object adds, and with the default port that it removes. */
function textOfUrl({ protocol, hostname, port, pathname, href }: URL): string {
  if ((protocol !== 'http:' && protocol !== 'https:') || pathname !== '/') return href;
  return `${protocol}//${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
}

function readFlags(value: unknown, name: string): Readonly<Record<string, string>> {
  if (!isRecord(value)) refuseOption(name, "an object, such as { 'snapshot-count': '5000' }", value);
  return Object.fromEntries(Object.entries(value).map(([flag, setting]) => [flag, readFlag(flag, setting)]));
}

function readFlag(flag: string, value: unknown): string {
  if (flag === 'config-file' || flag === 'version')
    throw new OptionProblem(`only the command quorate reads the flag ${flag}: set each setting as an option or a flag`);
  if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return String(value);
  return refuseOption(`the flag ${flag}`, 'a string, a number or a boolean', value);
}
