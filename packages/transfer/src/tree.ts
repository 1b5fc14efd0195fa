import { resemblesEntry } from './entry.ts';
import { FileError } from './file-error.ts';
import { depthMax, jsonMebibytesMax, limitError, mebibyte, valuesMax } from './limits.ts';
import type { KeyRecord } from './record.ts';
import { textOf, utf8Of } from './scalars.ts';
import { addField, emptyMap, type SyntaxNode } from './syntax-node.ts';

/**
 * Yields a key for each scalar of a document. Its name is the path of names and list positions, joined by `/`.
 * @param isGuessed is true unless the user has said that the file is a tree
 */
export function* treeRecords(root: SyntaxNode, isGuessed: boolean): Generator<KeyRecord> {
  const leaves = emptyMap(root.line);
  let characters = 0;
  const visit = (path: string, node: SyntaxNode, depth: number): void => {
    // Aliases and long paths make the keys much larger than the file.
    characters += path.length;
    if (characters > jsonMebibytesMax * mebibyte) throw limitError(node.line, jsonMebibytesMax, 'MiB');
    if (leaves.fields.size >= valuesMax) throw limitError(node.line, valuesMax, 'values');
    if (depth > depthMax) throw limitError(node.line, depthMax, 'levels');
    if (isGuessed && node.type === 'list' && node.items.some(resemblesEntry))
      throw new FileError(node.line, 'this may be a list of keys, which must be the whole file').suggest('tree');
    const children = childrenOf(node);
    if (children.length === 0) addField(leaves, path, node);
    for (const [name, child] of children) visit(`${path}${path.endsWith('/') ? '' : '/'}${name}`, child, depth + 1);
  };
  for (const [name, child] of childrenOf(root)) visit(String(name), child, 1);
  for (const [path, node] of leaves.fields) {
    if (path === '') throw new FileError(node.line, 'the key is empty');
    yield { key: utf8Of(path, node.line), value: utf8Of(leafText(node), node.line), lease: undefined };
  }
}

function childrenOf(node: SyntaxNode): (readonly [string | number, SyntaxNode])[] {
  if (node.type === 'map') return [...node.fields];
  return node.type === 'list' ? [...node.items.entries()] : [];
}

function leafText(node: SyntaxNode): string {
  if (node.type === 'map') return '{}';
  if (node.type === 'list') return '[]';
  // A missing value is rejected: YAML reads `color: #fff` and `password: &x1` as such.
  return node.text || textOf('value', node);
}
