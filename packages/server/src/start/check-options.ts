import { fileURLToPath } from 'node:url';
import { CodedError } from '@quorate/base';
import { noTls } from '@quorate/tls';
import { flags } from '../config/flag-table.ts';
import { nearestName } from '../config/name-hints.ts';
import type { QuorateOptions } from './quorate-options.ts';

/** The options have been checked. They have texts instead of URL objects and other values. */
export interface CheckedOptions extends Omit<QuorateOptions, 'dataDir' | 'clientUrls' | 'peerUrls' | 'flags'> {
  readonly worker?: boolean;
  readonly dataDir?: string;
  readonly clientUrls?: readonly string[];
  readonly peerUrls?: readonly string[];
  readonly flags: Readonly<Record<string, string>>;
  /** Options with a warning are most likely mistakes. */
  readonly warnings: readonly string[];
}

type Reader = (name: string, value: unknown) => unknown;

const readers: Readonly<Record<keyof QuorateOptions | 'worker', Reader>> = {
  dataDir: readPath,
  inMemory: ofType('boolean', 'true or false'),
  sharesProcess: ofType('boolean', 'true or false'),
  memoryLimit: (name, value) =>
    typeof value === 'number' || typeof value === 'string' ? value : refuse(name, 'a number or a size', value),
  predecessorWaitMs: (name, value) =>
    typeof value === 'number' && value >= 0 ? value : refuse(name, 'a number of milliseconds', value),
  autopilot: ofType('boolean', 'true or false'),
  disk: ofType('object', 'a disk, for example a MemoryDisk'),
  clientUrls: readUrls,
  peerUrls: readUrls,
  clientTls: readTls,
  peerTls: readTls,
  flags: readFlags,
  logger: ofType('object', 'an object with the methods debug, info, warn and error'),
  quiet: ofType('boolean', 'true or false'),
  onFatal: ofType('function', 'a function'),
  worker: ofType('boolean', 'true or false'),
  signal: (name, value) =>
    typeof (value as AbortSignal).throwIfAborted === 'function' ? value : refuse(name, 'an AbortSignal', value),
};

const flagNames: ReadonlySet<string> = new Set(flags.map(({ name }) => name));

function refuse(name: string, expected: string, value: unknown): never {
  const found = Array.isArray(value)
    ? 'a list'
    : typeof value === 'string'
      ? JSON.stringify(value)
      : `a value of type ${typeof value}`;
  throw new CodedError('embed/option', `${name} must be ${expected}, not ${found}`);
}

/**
 * Checks the options, since the program may not have type checks. Null counts as unset.
 * @throws CodedError `embed/option` with the name of the option and the expected value
 */
export function checkOptions(options: QuorateOptions): CheckedOptions {
  if (typeof options !== 'object' || options === null) refuse('the argument of startQuorate', 'an object', options);
  const warnings: string[] = [];
  const read: Record<string, unknown> & Pick<CheckedOptions, 'flags'> = { flags: {} };
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || value === null) continue;
    const reader = Object.hasOwn(readers, name) ? readers[name as keyof QuorateOptions] : undefined;
    if (reader === undefined) warnings.push(unknownOption(name));
    else read[name] = reader(name, value);
  }
  for (const option of ['clientTls', 'peerTls']) {
    for (const name of Object.keys(read[option] ?? {})) {
      if (!Object.hasOwn(noTls, name))
        warnings.push(unknownName(`${option}.${name}`, nearestName(name, Object.keys(noTls))));
    }
  }
  for (const name of ['config-file', 'version']) {
    if (name in read.flags) warnings.push(`the flag ${name} has no effect here: only the command quorate reads it`);
  }
  if (read.inMemory === true && read.dataDir !== undefined) {
    warnings.push('dataDir has no effect beside inMemory: nothing is written to the disk');
  }
  if (read.worker === true && read.disk !== undefined) {
    throw new CodedError('embed/option', 'a worker cannot use the disk of another thread: use dataDir or inMemory');
  }
  return { ...(read as Omit<CheckedOptions, 'warnings'>), warnings };
}

function unknownName(name: string, nearest: string | undefined): string {
  return `the option ${name} is unknown and has no effect${nearest === undefined ? '' : `; did you mean ${nearest}?`}`;
}

function unknownOption(name: string): string {
  const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  if (flagNames.has(flag)) return unknownName(name, `flags: { '${flag}': … }`);
  return unknownName(name, nearestName(name, Object.keys(readers)));
}

function ofType(type: 'boolean' | 'function' | 'object', expected: string): Reader {
  return (name, value) => (typeof value === type ? value : refuse(name, expected, value));
}

function readPath(name: string, value: unknown): string {
  if (value instanceof URL && value.protocol === 'file:') return fileURLToPath(value);
  return typeof value === 'string' ? value : refuse(name, 'a path', value);
}

function readUrls(name: string, value: unknown): readonly string[] {
  const expected = "a list of URLs, such as ['http://127.0.0.1:2379']";
  if (!Array.isArray(value)) refuse(name, expected, value);
  return value.map((url) => {
    if (typeof url === 'string') return url;
    return url instanceof URL ? textOfUrl(url) : refuse(`each of ${name}`, 'a URL', url);
  });
}

/** Returns the URL without the slash that a URL object adds, and with the default port that it removes. */
function textOfUrl({ protocol, hostname, port, pathname, href }: URL): string {
  if ((protocol !== 'http:' && protocol !== 'https:') || pathname !== '/') return href;
  return `${protocol}//${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
}

function readFlags(name: string, value: unknown): Readonly<Record<string, string>> {
  if (typeof value !== 'object' || Array.isArray(value))
    refuse(name, "an object, such as { 'snapshot-count': '5000' }", value);
  return Object.fromEntries(
    Object.entries(value as object).map(([flag, setting]) =>
      ['string', 'number', 'boolean'].includes(typeof setting)
        ? [flag, String(setting)]
        : refuse(`the flag ${flag}`, 'a text', setting),
    ),
  );
}

function readTls(name: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || Array.isArray(value))
    refuse(name, 'an object, such as { certFile, keyFile }', value);
  const read = Object.entries(value as object).filter(([, setting]) => setting !== undefined && setting !== null);
  return Object.fromEntries(read.map(([key, setting]) => [key, readTlsSetting(`${name}.${key}`, key, setting)]));
}

function readTlsSetting(name: string, key: string, value: unknown): unknown {
  if (!Object.hasOwn(noTls, key)) return value;
  const standard: unknown = noTls[key as keyof typeof noTls];
  if (key.endsWith('File')) {
    const path = readPath(name, value);
    if (path.includes('-----BEGIN'))
      throw new CodedError('embed/option', `${name} must be the path of a file, not its content`);
    return path;
  }
  const isRight = Array.isArray(standard) ? Array.isArray(value) : typeof value === typeof standard;
  return isRight ? value : refuse(name, Array.isArray(standard) ? 'a list' : `a ${typeof standard}`, value);
}
