import { latin1FromBytes, latin1ToBytes, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { readSize } from './value-spellings.ts';

/** The names of what a limit bounds, in the flag, in messages and in metrics. */
export const limitedResources = ['bytes', 'keys', 'writes-per-second'] as const;
export type LimitedResource = (typeof limitedResources)[number];

/** A limit on the writes of a user, or on the writes to a prefix. */
export interface WriteLimitConfig {
  /** Messages and metrics show the name instead of the user or the prefix. */
  readonly name: string;
  readonly scope: { readonly user: string } | { readonly prefix: Uint8Array };
  readonly mode: 'warn' | 'enforce';
  /** The maximum of each resource. It is Infinity if the limit does not bound the resource. */
  readonly max: Readonly<Record<LimitedResource, number>>;
}

/** A member compares each write with every limit. */
export const writeLimitsMax = 256;

const fieldNames: readonly string[] = ['name', 'user', 'prefix', 'mode', ...limitedResources];

/**
 * Reads the items of `--write-limits`, such as `name=events prefix=/events/ keys=1000 mode=enforce`.
 * @returns the limits, or the first problem
 */
export function parseWriteLimits(items: readonly string[]): WriteLimitConfig[] | string {
  if (items.length > writeLimitsMax) return `--write-limits has more than ${writeLimitsMax} limits`;
  const limits: WriteLimitConfig[] = [];
  for (const item of items) {
    const fields = parseFields(item);
    const limit = typeof fields === 'string' ? fields : limitOf(fields);
    if (typeof limit === 'string') return `--write-limits: ${JSON.stringify(item)}: ${limit}`;
    if (limits.some(({ name }) => name === limit.name)) return `--write-limits: two limits have the name ${limit.name}`;
    limits.push(limit);
  }
  return limits;
}

/**
 * Returns the text form of a limit that a configuration file has as a map. The fields mean the same in both forms, but
 * the values of a map may contain spaces, commas and quotation marks.
 */
export function writeLimitText(fields: readonly (readonly [name: string, value: string])[]): string {
  const escaped = (text: string) =>
    text.replace(/[\s,="']/g, (sign) => (sign === "'" ? '%27' : encodeURIComponent(sign)));
  const words = fields.map(([name, value]) => {
    const text = name === 'bytes' ? value.replace(/\s+(?=[a-z])/i, '') : value;
    return `${escaped(name)}=${escaped(text)}`;
  });
  // An empty item would be skipped without an error.
  return words.join(' ') || 'name=';
}

function parseFields(item: string): Map<string, string> | string {
  const fields = new Map<string, string>();
  for (const word of item.split(/\s+/)) {
    const [, name = '', value = ''] = /^([^=]*)=(.*)$/.exec(word) ?? [];
    if (!fieldNames.includes(name))
      return `${JSON.stringify(word)} is not FIELD=VALUE with one of the fields ${fieldNames.join(', ')}`;
    if (fields.has(name)) return `${name} occurs twice; separate limits with commas`;
    fields.set(name, value);
  }
  return fields;
}

function limitOf(fields: ReadonlyMap<string, string>): WriteLimitConfig | string {
  const name = fields.get('name') ?? '';
  if (!/^[\w.-]{1,64}$/.test(name)) return 'name must have 1 to 64 letters, digits, dots, hyphens or underscores';
  const scope = scopeOf(fields);
  if (typeof scope === 'string') return scope;
  const mode = fields.get('mode') ?? 'warn';
  if (mode !== 'warn' && mode !== 'enforce') return 'mode must be warn or enforce';
  const max = { bytes: Infinity, keys: Infinity, 'writes-per-second': Infinity };
  for (const resource of limitedResources) {
    const text = fields.get(resource);
    if (text === undefined) continue;
    const amount = resource === 'bytes' ? readSize(text) : /^\d+$/.test(text) ? Number(text) : undefined;
    if (amount === undefined || !Number.isSafeInteger(amount))
      return `${resource} must be ${resource === 'bytes' ? 'a size such as 500MiB' : 'a whole number'}`;
    max[resource] = amount;
  }
  if (!limitedResources.some((resource) => fields.has(resource)))
    return `a limit needs at least one of ${limitedResources.join(', ')}`;
  return { name, scope, mode, max };
}

function scopeOf(fields: ReadonlyMap<string, string>): WriteLimitConfig['scope'] | string {
  if (fields.has('user') === fields.has('prefix')) return 'a limit needs either user or prefix';
  const text = fields.get('user') ?? fields.get('prefix') ?? '';
  if (/%(?![0-9a-f]{2})/i.test(text)) return 'two hexadecimal digits must follow each %; write %25 for the sign itself';
  if (/^["']/.test(text)) return 'a value has no quotation marks; write %22 or %27 if the name begins with one';
  const bytes = latin1ToBytes(
    latin1FromBytes(utf8ToBytes(text)).replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number(`0x${hex}`))),
  );
  if (fields.has('prefix')) return { prefix: bytes };
  return text === '' ? 'user must not be empty' : { user: utf8FromBytes(bytes) };
}
