import {
  formatDuration,
  goBooleans,
  type IntegerKind,
  listed,
  parseDurationMs,
  parseLongDurationMs,
  parseMemberUrls,
  readGoInteger,
} from '@quorate/text-formats';
import { isCorsItem } from '@quorate/transport';
import { readFeatureGates } from './feature-gates.ts';
import type { Flag } from './flag-table.ts';
import { isSize, toEtcdSyntax } from './value-spellings.ts';

/** The value in canonical form, or the reason why it is invalid. */
export type CheckedValue = { readonly value: string } | { readonly reason: string };

/**
 * These enums are checked when the flag is read. The others are checked with the complete configuration, which has its
 * own messages.
 */
const checkedEnums: ReadonlySet<string> = new Set(['initial-cluster-state', 'discovery-fallback', 'proxy']);

/** Reads the value of a flag, of a variable or of a key in the configuration file. */
export function checkValue(flag: Flag, value: string): CheckedValue {
  return checkEtcdValue(flag, toEtcdSyntax(flag, value));
}

/** Accepts only the syntax of etcd's flags. */
export function checkEtcdValue(flag: Flag, value: string): CheckedValue {
  switch (flag.kind) {
    case 'bool': {
      const on = goBooleans[value];
      return typeof on === 'boolean' ? { value: String(on) } : { reason: 'parse error' };
    }
    case 'int':
    case 'uint':
    case 'uint32':
      return checkInteger(flag.kind, value);
    case 'duration': {
      if (parseDurationMs(value) !== undefined) return { value };
      // etcd's flags keep the durations of Go, which have no days.
      const longMs = flag.isQuorateOnly ? parseLongDurationMs(value) : undefined;
      return typeof longMs === 'number' ? { value: formatDuration(longMs) } : { reason: 'parse error' };
    }
    case 'enum':
      if (flag.name === 'v2-deprecation') return checkEach(flag, value);
      if (!checkedEnums.has(flag.name) || flag.values?.includes(value)) return { value };
      return { reason: 'invalid value' };
    case 'urls':
      // An empty value keeps the default, although the flag counts as set.
      return value === '' ? { value: flag.default } : checkUrls(value.split(','), value);
    case 'list':
      if (flag.name === 'feature-gates') {
        const read = readFeatureGates(value);
        return 'reason' in read ? read : { value };
      }
      return { value };
    case 'origins':
      // An item that is no origin gets etcd's check and message.
      return checkUrls(value.split(',').filter(isNoOrigin), value);
    default:
      return { value };
  }
}

/** Describes the valid values of a flag. */
export function expectedValue(flag: Flag): string {
  const { name, kind, values = [], default: standard } = flag;
  switch (kind) {
    case 'bool':
      return 'true or false';
    case 'int':
    case 'uint':
    case 'uint32':
      if (isSize(flag)) return 'a whole number of bytes, or a size such as 8GiB';
      return `a whole number, such as ${standard || 0}`;
    case 'duration':
      return 'a duration with a unit, such as 500ms, 5s or 1h';
    case 'enum':
      return listed(values, 'or');
    case 'origins':
      return 'an origin without a path, such as https://app.example.com';
    case 'urls':
      return `a URL with a scheme and a port and without a path, such as ${standard || 'http://10.0.0.1:2380'}`;
    default:
      if (name === 'feature-gates') return 'NAME=true or NAME=false, with a name from "quorate help feature-gates"';
      return `the value that "quorate help --${name}" describes`;
  }
}

function isNoOrigin(item: string): boolean {
  return item !== '' && !isCorsItem(item.trim());
}

function checkInteger(kind: IntegerKind, value: string): CheckedValue {
  const read = readGoInteger(value, kind);
  if (typeof read !== 'string') return { value: String(read.value) };
  const problem = read === 'range' ? 'value out of range' : 'parse error';
  if (kind !== 'uint32') return { reason: problem };
  const detail = read === 'range' ? problem : 'invalid syntax';
  return { reason: `strconv.ParseUint: parsing ${JSON.stringify(value)}: ${detail}` };
}

function checkEach(flag: Flag, value: string): CheckedValue {
  const wrong = value.split(',').find((part) => !flag.values?.includes(part));
  return wrong === undefined ? { value } : { reason: `invalid value ${JSON.stringify(wrong)}` };
}

function checkUrls(urls: readonly string[], value: string): CheckedValue {
  try {
    parseMemberUrls(urls.join(','));
    return { value };
  } catch (error) {
    return { reason: (error as Error).message };
  }
}
