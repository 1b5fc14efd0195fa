import {
  describeExpected,
  type FileMap,
  type FileValue,
  type FileValueResult,
  fileType,
  isMap,
  jsonType,
  readFileValue,
} from './file-values.ts';
import { type Flag, fileOnlySettings, flags } from './flag-table.ts';
import { isRestrictingKey, refuseMisplaced } from './misplaced-restrictions.ts';
import { fileKeyHint } from './name-hints.ts';
import { emptySettings, invalidValue, type RawSettings, UsageError } from './parse.ts';
import { checkValue } from './values.ts';
import { writeLimitText } from './write-limits-config.ts';

/** Finds the keys of a configuration file in its text. */
export interface FileSource {
  /**
   * Returns the line of a key, and its value as written in the file. Returns undefined if the position is not known.
   */
  at(path: readonly string[]): { readonly line: number; readonly written?: string } | undefined;
}

/** etcd's messages name the Go type of each group of keys, and the Go struct with its fields. */
const groups: ReadonlyMap<string, { readonly type: string; readonly structName: string }> = new Map([
  ['client-transport-security', { type: 'embed.securityConfig', structName: 'securityConfig.configJSON' }],
  ['peer-transport-security', { type: 'embed.securityConfig', structName: 'securityConfig.configJSON' }],
  // etcd does not document these two groups, but they are its only way to name revocation lists in the file.
  ['clienttlsinfo', { type: 'transport.TLSInfo', structName: 'TLSInfo.Config' }],
  ['peertlsinfo', { type: 'transport.TLSInfo', structName: 'TLSInfo.Config' }],
  ['socket-options', { type: 'transport.SocketOpts', structName: 'SocketOpts.Config' }],
  ['discovery-config', { type: 'v3discovery.DiscoveryConfig', structName: 'DiscoveryConfig.Config' }],
  ['discovery-config.client', { type: 'clientv3.ConfigSpec', structName: 'ConfigSpec.Config' }],
  ['discovery-config.client.secure', { type: 'clientv3.SecureConfig', structName: 'SecureConfig.Config' }],
  ['discovery-config.client.auth', { type: 'clientv3.AuthConfig', structName: 'AuthConfig.Config' }],
]);

const fileFlags = [...flags, ...fileOnlySettings].filter((flag) => flag.fileKey !== '');
const fileKeys: ReadonlySet<string> = new Set(fileFlags.map(({ fileKey }) => fileKey));

/** Tells the user where the value is and what the setting accepts. */
type Hint = { readonly hint: string };

/**
 * Converts a parsed YAML or JSON file to settings. The case of keys is ignored. An unknown key has no effect and causes
 * a warning, or an error if it is meant to restrict access.
 * @throws UsageError on a wrong type or value
 */
export function settingsFromFile(tree: unknown, source: FileSource = { at: () => undefined }): RawSettings {
  const settings = emptySettings();
  if (tree === null || tree === undefined) return settings;
  const root = tree as FileValue;
  if (!isMap(root)) {
    const hint = 'the file must hold lines of the form "key: value"';
    refuseType('value of type embed.configYAML', jsonType(root), { hint });
  }
  for (const [path, group] of groups) {
    const found = findValue(root, path);
    if (found !== undefined && found.value !== null && !isMap(found.value)) {
      const hint = `${linePrefix(source, found.path)}${path} takes keys of its own, indented below it`;
      refuseType(fieldOf(path, group.type), jsonType(found.value), { hint });
    }
  }
  // Like etcd, this checks the types in the whole file before it checks any value.
  const given = fileFlags.flatMap((flag) => {
    const found = findValue(root, flag.fileKey);
    if (found === undefined || found.value === null) return [];
    if (flag.status !== 'removed' || isValid(flag, found, source)) return [{ flag, text: textOf(flag, found, source) }];
    // etcd 3.7 starts with such a key.
    const message = 'configuration file: a key of an older etcd has an invalid value and no effect';
    settings.notes.push({ level: 'warn', message, fields: { key: flag.fileKey } });
    return [];
  });
  for (const { flag, text } of given) {
    const checked = checkFileValue(flag, text);
    if (checked === undefined) continue;
    settings.values.set(flag.name, checked);
    settings.sources.set(flag.name, 'file');
  }
  checkUnknownKeys(settings, root, [], source);
  return settings;
}

interface FoundValue {
  readonly value: FileValue;
  /** The keys are spelled as in the file. */
  readonly path: readonly string[];
}

/**
 * Finds the value of a key. Of several keys that differ only in case, the last one in byte order takes effect, as in
 * etcd.
 */
function findValue(tree: FileMap, dottedKey: string): FoundValue | undefined {
  let value: FileValue = tree;
  const path: string[] = [];
  for (const part of dottedKey.split('.')) {
    if (!isMap(value)) return undefined;
    const key = Object.keys(value)
      .filter((candidate) => candidate.toLowerCase() === part)
      .sort()
      .at(-1);
    if (key === undefined) return undefined;
    value = value[key] as FileValue;
    path.push(key);
  }
  return { value, path };
}

function linePrefix(source: FileSource, path: readonly string[]): string {
  const position = source.at(path);
  return position === undefined ? '' : `line ${position.line}: `;
}

function readFound(flag: Flag, { value, path }: FoundValue, source: FileSource): FileValueResult {
  if (flag.name !== 'write-limits' || !Array.isArray(value))
    return readFileValue(flag, value, source.at(path)?.written);
  return readFileValue(
    flag,
    value.map((item, i) => limitAsText(item, [...path, String(i)], source)),
  );
}

/** Converts a map of scalars. Any other item stays as it is, and gets the checks of a list. */
function limitAsText(item: FileValue, path: readonly string[], source: FileSource): FileValue {
  if (!isMap(item) || Object.values(item).some((value) => typeof value === 'object')) return item;
  const fields = Object.entries(item).map(([key, value]): [string, string] => {
    const name = key.toLowerCase();
    // YAML reads the prefix 007 as a number, and the user no as a boolean.
    const isMisread = typeof value !== 'string' && ['name', 'user', 'prefix'].includes(name);
    return [name, (isMisread ? source.at([...path, key])?.written : undefined) ?? String(value)];
  });
  return writeLimitText(fields);
}

function isValid(flag: Flag, found: FoundValue, source: FileSource): boolean {
  const read = readFound(flag, found, source);
  return 'text' in read && 'value' in checkValue(flag, read.text);
}

function textOf(flag: Flag, found: FoundValue, source: FileSource): string {
  const read = readFound(flag, found, source);
  if ('text' in read) return read.text;
  const hint = `${linePrefix(source, found.path)}${flag.fileKey} takes ${describeExpected(flag)}`;
  return refuseType(fieldOf(flag.fileKey, read.inList ? 'string' : fileType(flag)), read.found, { hint });
}

const oldPeerAuthKey = 'peer-transport-security.peer-client-cert-auth';

/** JSON files often use the key `//` for comments, and YAML files keep reusable values under `x-` keys. */
const isComment = (key: string): boolean => /^(?:\/\/|x-)/.test(key);

function checkUnknownKeys(settings: RawSettings, tree: FileMap, parents: readonly string[], source: FileSource): void {
  for (const [key, value] of Object.entries(tree)) {
    if (isComment(key)) continue;
    const path = [...parents, key];
    const name = path.join('.').toLowerCase();
    const refuseIfRestricting = (cause: string, remedy: string) => {
      if (isRestrictingKey(path, value)) refuseMisplaced(`${linePrefix(source, path)}${path.join('.')}`, cause, remedy);
    };
    const used = findValue(tree, key.toLowerCase())?.path[0] ?? key;
    if (used !== key) refuseIfRestricting(`the key ${used} replaces it`, 'keep only one of them');
    if (fileKeys.has(name) && !key.includes('.')) continue;
    if (groups.has(name)) {
      if (isMap(value)) checkUnknownKeys(settings, value, path, source);
      continue;
    }
    const hint = fileKeyHint(name);
    // Files for etcd 3.3 have these old keys. Beside the CA file, they would restrict nothing more.
    const authority = tree['trusted-ca-file'];
    const isCovered = key === 'ca-file' ? value === authority : name === oldPeerAuthKey && Boolean(authority);
    if (!isCovered)
      refuseIfRestricting('the configuration file has no such key', hint ?? 'correct the key, or remove it');
    const line = source.at(path)?.line;
    settings.notes.push({
      level: 'warn',
      message: 'configuration file: an unknown key has no effect',
      fields: { key: path.join('.'), ...(line === undefined ? {} : { line }), ...(hint === undefined ? {} : { hint }) },
    });
  }
}

/** Returns a field and its type as etcd's JSON decoder names them. */
function fieldOf(fileKey: string, type: string): string {
  const group = groups.get(fileKey.slice(0, Math.max(0, fileKey.lastIndexOf('.'))));
  const isJsonField = /(?:-urls|^cors|^host-whitelist|^feature-gates|-security)$/.test(fileKey);
  const structName = group?.structName ?? (isJsonField ? 'configYAML.configJSON' : 'configYAML.Config');
  return `struct field ${structName}.${fileKey} of type ${type}`;
}

function refuseType(field: string, shown: string, hint: Hint): never {
  const problem = `json: cannot unmarshal ${shown} into Go ${field}`;
  throw new UsageError(`error unmarshaling JSON: while decoding JSON: ${problem}`, 1, 'verify', hint, {
    problem: 'the configuration file has a value of the wrong type',
  });
}

/** Returns the value in canonical form, or undefined if an empty value keeps the default. @throws UsageError */
function checkFileValue(flag: Flag, text: string): string | undefined {
  if (text === '' && (['urls', 'origins', 'list'].includes(flag.kind) || flag.name === 'initial-cluster-state')) {
    return undefined;
  }
  const checked = checkValue(flag, text);
  if (!('reason' in checked)) return checked.value;
  const { name, fileKey } = flag;
  const explanation = invalidValue(fileKey, flag, text);
  if (flag.kind === 'urls') {
    // etcd's message names the wrong key, and this one is the same.
    const namedKey = name === 'advertise-client-urls' ? 'advertise-peer-urls' : fileKey;
    throw new UsageError(`unexpected error setting up ${namedKey}: ${checked.reason}`, 1, 'plain', {}, explanation);
  }
  if (name === 'cors')
    throw new UsageError(`panic: new UniqueURLs should never fail: ${checked.reason}`, 2, 'plain', {}, explanation);
  // Other enums are checked with the complete configuration, or not at all.
  if (flag.kind === 'enum') return text;
  throw new UsageError(checked.reason, 1, 'verify', {}, explanation);
}
