import { FileError, quoted } from './file-error.ts';

/** A value of a JSON, YAML or `.env` file. Numbers and other scalars keep the text that the file has. */
export type SyntaxNode =
  | { readonly type: 'scalar' | 'null'; readonly line: number; readonly text: string }
  | { readonly type: 'list'; readonly line: number; readonly items: readonly SyntaxNode[] }
  | MapNode;

export interface MapNode {
  readonly type: 'map';
  readonly line: number;
  readonly fields: Map<string, SyntaxNode>;
}

/** A parser yields a file in these parts: each entry of a list, or a whole document. */
export interface Part {
  /** `kv` is an entry of the list `kvs` in a response of etcd. */
  readonly role: 'entry' | 'kv' | 'document' | 'variables';
  readonly node: SyntaxNode;
}

export const emptyMap = (line: number): MapNode => ({ type: 'map', line, fields: new Map() });

/** @throws FileError for a repeated name, because one of the values would be lost */
export function addField({ fields }: MapNode, name: string, node: SyntaxNode): void {
  const earlier = fields.get(name);
  if (earlier !== undefined) throw new FileError(node.line, `${quoted(name)} is already set in line ${earlier.line}`);
  fields.set(name, node);
}
