import {
  checkFields,
  type EntryKind,
  hasConsulFlags,
  hasForeignField,
  kindOfEntry,
  readEntry,
  resemblesEntry,
} from './entry.ts';
import { FileError } from './file-error.ts';
import type { FileKind, KeyRecord } from './record.ts';
import type { MapNode, Part, SyntaxNode } from './syntax-node.ts';
import { treeRecords } from './tree.ts';
import type { Warnings } from './warnings.ts';

/**
 * Output of etcdctl that begins with so many keys without values is rejected. It is less than a batch, so that nothing
 * is written from a pipe.
 */
const keysWithoutValueMax = 100;

/** Recognizes the kind of a file and converts its parts to records. */
export class RecordReader {
  private readonly warnings: Warnings;
  private readonly chosenKind: FileKind | undefined;
  private first: { readonly kind: EntryKind; readonly line: number } | undefined;
  private tree: SyntaxNode | undefined;
  private entries = 0;
  private hasValue = false;

  constructor(warnings: Warnings, chosenKind: FileKind | undefined) {
    this.warnings = warnings;
    this.chosenKind = chosenKind;
  }

  *read({ role, node }: Part): Generator<KeyRecord> {
    if (this.tree !== undefined)
      throw new FileError(node.line, 'a file with several objects needs key and value in each of them');
    if (role === 'entry' || role === 'kv') yield this.entry(node, role === 'kv' ? 'etcdctl' : undefined);
    else if ('text' in node)
      throw new FileError(node.line, 'the file must contain a list or an object in JSON or YAML, or lines NAME=VALUE');
    else if (role === 'variables' || this.chosenKind === 'tree') this.tree = node;
    else if (node.type === 'list') for (const item of node.items) yield this.entry(item);
    else if (isResponse(node)) yield* this.response(node);
    else if (this.first !== undefined || this.chosenKind !== undefined) yield this.entry(node);
    else if (resemblesEntry(node)) yield this.possibleEntry(node);
    else this.tree = node;
  }

  /** Yields the keys of a tree, which is known to be the whole file only at the end. */
  *end(): Generator<KeyRecord> {
    this.checkValues();
    if (this.tree !== undefined) yield* treeRecords(this.tree, this.chosenKind === undefined);
  }

  private *response(node: MapNode): Generator<KeyRecord> {
    checkFields(node, ['header', 'kvs', 'more', 'count']);
    const [kvs, more] = [node.fields.get('kvs'), node.fields.get('more')];
    if (more?.type === 'scalar' && more.text === 'true') this.warnings.add('partial');
    if (kvs?.type === 'list') for (const item of kvs.items) yield this.entry(item, 'etcdctl');
  }

  private possibleEntry(node: MapNode): KeyRecord {
    try {
      return this.entry(node);
    } catch (error) {
      const mayBeTree = this.first?.kind === 'export' && hasForeignField(node);
      if (error instanceof FileError && mayBeTree) error.suggest('tree');
      throw error;
    }
  }

  private entry(node: SyntaxNode, knownKind?: EntryKind): KeyRecord {
    if (node.type !== 'map') throw new FileError(node.line, 'it must be an object with key and value');
    const kind = knownKind ?? (this.chosenKind as EntryKind | undefined) ?? kindOfEntry(node);
    this.first ??= { kind, line: node.line };
    if (kind !== this.first.kind) {
      const kinds = `this entry is of the kind "${kind}", but line ${this.first.line} is of the kind "${this.first.kind}"`;
      throw new FileError(node.line, `${kinds}, so it is unclear what is base64`);
    }
    const record = readEntry(node, kind);
    if (this.chosenKind === undefined && hasConsulFlags(node))
      throw new FileError(node.line, 'the key has flags of Consul, which cannot be stored').suggest('consul');
    this.hasValue ||= node.fields.has('value');
    if (++this.entries === keysWithoutValueMax) this.checkValues();
    return record;
  }

  private checkValues(): void {
    if (this.first?.kind !== 'etcdctl' || this.hasValue || this.chosenKind !== undefined) return;
    throw new FileError(this.first.line, 'the keys have no values, as after --keys-only').suggest('etcdctl');
  }
}

function isResponse({ fields }: MapNode): boolean {
  const header = fields.get('header');
  return fields.get('kvs')?.type === 'list' || (header?.type === 'map' && header.fields.has('cluster_id'));
}
