import { parseDurationMs, readGoInteger } from '@quorate/text-formats';
import type { Flag } from './flag-table.ts';

/** These settings count a unit of time, which has this number of milliseconds. They also accept a duration. */
const unitsMs: Readonly<Record<string, number>> = {
  'heartbeat-interval': 1,
  'election-timeout': 1,
  'auth-token-ttl': 1000,
};

/**
 * Converts sizes, durations, and the booleans and numbers of YAML to the syntax of etcd's flags. A value that etcd
 * accepts keeps its meaning, and an invalid value stays invalid.
 */
export function toEtcdSyntax(flag: Flag, value: string): string {
  const text = value.trim();
  switch (flag.kind) {
    case 'bool':
      if (/^(?:true|yes|y|on)$/i.test(text)) return 'true';
      return /^(?:false|no|n|off)$/i.test(text) ? 'false' : text;
    case 'int':
    case 'uint':
    case 'uint32': {
      if (readGoInteger(text, flag.kind) !== 'syntax') return text;
      const number = (isSize(flag) ? readSize(text) : readUnits(flag, text)) ?? readFloat(text);
      return number !== undefined && Number.isInteger(number) ? BigInt(number).toString() : value;
    }
    case 'duration':
      return text;
    default:
      return value;
  }
}

export function isSize({ name }: Flag): boolean {
  return name.endsWith('-bytes');
}

/** Reads `8GB` as 8 * 1000^3 bytes and `8GiB` as 8 * 1024^3, which is how etcd prints sizes. */
export function readSize(text: string): number | undefined {
  const [, amount, prefix = '', binary] = /^(\d+(?:\.\d+)?)\s*([kmgt]?)(i?)b?$/i.exec(text) ?? [];
  if (amount === undefined) return undefined;
  const power = ['', 'k', 'm', 'g', 't'].indexOf(prefix.toLowerCase());
  return Math.floor(Number(amount) * (binary === '' ? 1000 : 1024) ** power);
}

function readUnits({ name }: Flag, text: string): number | undefined {
  const unitMs = unitsMs[name];
  const durationMs = parseDurationMs(text);
  return unitMs === undefined || durationMs === undefined ? undefined : durationMs / unitMs;
}

/** Helm writes a large number with an exponent. Without an exponent, `10.000` may mean ten thousand. */
function readFloat(text: string): number | undefined {
  return /^\d+(?:\.\d+)?e\+?\d+$/i.test(text) ? Number(text) : undefined;
}
