import { emptyBytes } from '@quorate/base';
import { FileError, quoted } from './file-error.ts';
import { type KeyRecord, parseOrigin, type SourceLease } from './record.ts';
import { base64Of, textOf, utf8Of } from './scalars.ts';
import type { MapNode, SyntaxNode } from './syntax-node.ts';

const fieldNames = {
  export: ['key', 'keyBase64', 'value', 'valueBase64', 'lease', 'ttl', 'origin'],
  etcdctl: ['key', 'value', 'create_revision', 'mod_revision', 'version', 'lease'],
  consul: ['key', 'value', 'flags'],
};

/** These kinds of files have one object for each key. */
export type EntryKind = keyof typeof fieldNames;

/** etcd grants no longer lease. */
const ttlSecondsMax = 9_000_000_000;

export function kindOfEntry({ fields }: MapNode): EntryKind {
  if (fields.has('create_revision') || fields.has('mod_revision')) return 'etcdctl';
  return fields.has('flags') ? 'consul' : 'export';
}

/** Also returns true for an entry with a misspelled field, which must not become a tree with the key `value`. */
export function resemblesEntry(node: SyntaxNode): boolean {
  return node.type === 'map' && node.fields.keys().some((name) => /^(?:key|value)(?:base64)?$/i.test(name));
}

export function hasForeignField({ fields }: MapNode): boolean {
  return fields.keys().some((name) => !fieldNames.export.includes(name));
}

export function checkFields({ fields }: MapNode, names: readonly string[]): void {
  for (const [name, { line }] of fields) {
    if (!names.includes(name)) throw new FileError(line, `${quoted(name)} is none of ${names.join(', ')}`);
  }
}

export function readEntry(entry: MapNode, kind: EntryKind): KeyRecord {
  checkFields(entry, fieldNames[kind]);
  const key = kind === 'etcdctl' ? base64Of('key', required(entry, 'key')) : textOrBase64(entry, 'key');
  if (key.length === 0) throw new FileError(entry.line, 'the key is empty');
  switch (kind) {
    case 'export':
      return { key, value: textOrBase64(entry, 'value'), lease: exportedLease(entry) };
    case 'etcdctl': {
      // etcdctl leaves an empty value out.
      const value = entry.fields.get('value');
      return { key, value: value === undefined ? emptyBytes : base64Of('value', value), lease: etcdctlLease(entry) };
    }
    case 'consul':
      return { key, value: base64Of('value', required(entry, 'value')), lease: undefined };
    default:
      return kind satisfies never;
  }
}

/** etcd has no place for the number that Consul stores beside a value. */
export const hasConsulFlags = (entry: MapNode): boolean => (optionalText(entry, 'flags') ?? '0') !== '0';

function required({ fields, line }: MapNode, name: string): SyntaxNode {
  const node = fields.get(name);
  if (node === undefined) throw new FileError(line, `it needs a ${name}`);
  return node;
}

function optionalText({ fields }: MapNode, name: string): string | undefined {
  const node = fields.get(name);
  return node && textOf(name, node);
}

function textOrBase64({ fields, line }: MapNode, name: string): Uint8Array {
  const [text, base64] = [fields.get(name), fields.get(`${name}Base64`)];
  if (text !== undefined && base64 === undefined) return utf8Of(textOf(name, text), text.line);
  if (base64 !== undefined && text === undefined) return base64Of(`${name}Base64`, base64);
  throw new FileError(line, `it needs either ${name} or ${name}Base64`);
}

function exportedLease(entry: MapNode): SourceLease | undefined {
  const [id, ttl, from] = [optionalText(entry, 'lease'), optionalText(entry, 'ttl'), optionalText(entry, 'origin')];
  if (ttl === undefined) return id === undefined ? undefined : { id, ttlSeconds: undefined };
  const lineOf = (name: string) => (entry.fields.get(name) ?? entry).line;
  const ttlSeconds = Number(ttl);
  if (!Number.isInteger(ttlSeconds) || ttlSeconds <= 0 || ttlSeconds > ttlSecondsMax)
    throw new FileError(lineOf('ttl'), 'ttl must be a number of seconds');
  if (from === undefined) return { id: id ?? '', ttlSeconds };
  const origin = parseOrigin(from);
  if (origin === undefined) throw new FileError(lineOf('origin'), 'origin must have the form CLUSTER@REVISION');
  return { id: id ?? '', ttlSeconds, origin };
}

function etcdctlLease(entry: MapNode): SourceLease | undefined {
  const id = optionalText(entry, 'lease') ?? '0';
  if (id === '0') return undefined;
  // Some versions of jq rewrite the id as a floating-point number, which identifies no lease.
  return { id: /^-?\d+$/.test(id) ? BigInt(id).toString(16) : '', ttlSeconds: undefined };
}
