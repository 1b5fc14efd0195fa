import { distance } from 'fastest-levenshtein';
import { type Flag, fileOnlySettings, flags } from './flag-table.ts';

/** This setting, with this value, replaces a removed flag. */
interface Successor {
  readonly name: string;
  readonly value?: string;
}

/** No release of etcd since 3.4 has these flags. For other flags `experimental-NAME` the hint is `NAME`. */
const successors: ReadonlyMap<string, Successor> = new Map([
  ['experimental-set-member-localaddr', { name: 'feature-gates', value: 'SetMemberLocalAddr=true' }],
  ['experimental-snapshot-catch-up-entries', { name: 'snapshot-catchup-entries' }],
  ['ca-file', { name: 'trusted-ca-file' }],
  ['peer-ca-file', { name: 'peer-trusted-ca-file' }],
]);

const settableFlags = flags.filter(({ status }) => status !== 'removed' && status !== 'hidden');
const byName: ReadonlyMap<string, Flag> = new Map(settableFlags.map((flag) => [flag.name, flag]));
const fileKeys = [...settableFlags, ...fileOnlySettings].map(({ fileKey }) => fileKey).filter((key) => key !== '');

/** Returns the name that is most similar to `given`, or undefined if none is similar enough. */
export function nearestName(given: string, names: Iterable<string>): string | undefined {
  let nearest: string | undefined;
  // One letter may be wrong, and one more for every five letters.
  let distanceMin = Math.floor(given.length / 5) + 2;
  for (const name of names) {
    const letters = wrongLetters(given, name);
    if (letters >= distanceMin) continue;
    distanceMin = letters;
    nearest = name;
  }
  return nearest;
}

/** Two swapped letters count as one. */
function wrongLetters(given: string, name: string): number {
  const letters = distance(given, name);
  const sorted = (text: string): string => [...text].sort().join('');
  return letters === 2 && sorted(given) === sorted(name) ? 1 : letters;
}

function successorOf(name: string): Successor | undefined {
  const plain = name.replace(/^experimental-/, '');
  return successors.get(name) ?? (plain !== name && byName.has(plain) ? { name: plain } : undefined);
}

/** Returns what to write instead of an unknown flag, or undefined if no flag is similar. */
export function flagHint(given: string): string | undefined {
  return hintFor(given, (name) => `--${name}`);
}

/** Returns what to set instead of an unknown environment variable, or undefined if no variable is similar. */
export function variableHint(given: string): string | undefined {
  const flag = given.replace(/^ETCD_/, '').toLowerCase();
  return hintFor(flag, (name) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`);
}

function hintFor(given: string, formatName: (name: string) => string): string | undefined {
  const name = given.toLowerCase().replaceAll('_', '-');
  const successor = successorOf(name);
  if (successor !== undefined) {
    const value = successor.value === undefined ? '' : `=${successor.value}`;
    return `use ${formatName(successor.name)}${value} instead`;
  }
  const nearest = nearestName(name, byName.keys());
  return nearest === undefined ? undefined : `did you mean ${formatName(nearest)}?`;
}

/**
 * Returns what to write instead of an unknown key of the configuration file, or undefined if no key is similar.
 * @param path the groups of the key and the key, joined by dots
 */
export function fileKeyHint(path: string): string | undefined {
  const given = path.toLowerCase().replaceAll('_', '-');
  const group = given.slice(0, given.lastIndexOf('.') + 1);
  const key = given.slice(group.length);
  const successor = successorOf(key);
  const name = successor?.name ?? key;
  // The sections for clients and for peers have the same keys.
  const flag = (group.startsWith('peer') ? byName.get(`peer-${name}`) : undefined) ?? byName.get(name);
  if (flag?.fileKey === '') return `--${flag.name} can only be set on the command line`;
  if (flag !== undefined) {
    return `use ${describeFileKey(flag.fileKey)}${successor?.value === undefined ? '' : `: ${successor.value}`} instead`;
  }
  const siblings = fileKeys.filter((other) => other.startsWith(group));
  const nearest = nearestName(given, siblings) ?? byName.get(nearestName(key, byName.keys()) ?? '')?.fileKey;
  return nearest ? `did you mean ${describeFileKey(nearest)}?` : undefined;
}

export function describeFileKey(fileKey: string): string {
  const end = fileKey.lastIndexOf('.');
  return end < 0 ? fileKey : `${fileKey.slice(end + 1)} below ${fileKey.slice(0, end)}`;
}
