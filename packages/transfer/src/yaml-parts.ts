import { isAlias, isScalar, isSeq, Lexer, LineCounter, type ParsedNode, parseDocument, type YAMLMap } from 'yaml';
import { FileError } from './file-error.ts';
import {
  documentMebibytesMax,
  limitError,
  mebibyte,
  valuesMax,
  yamlEntryMebibytesMax,
  yamlTokensMax,
} from './limits.ts';
import { addField, emptyMap, type Part, type SyntaxNode } from './syntax-node.ts';
import type { TextBuffer } from './text-buffer.ts';

/**
 * The entries of a list are parsed in groups of about this size, which the garbage collector frees while they are
 * young.
 */
const groupCharacters = 4_096;

/** Where a block list begins: the offset of its first line, and the spaces before each dash. */
export interface ListStart {
  readonly offset: number;
  readonly indent: string;
}

/** Reads YAML. An entry's later lines are indented more than its dash, so a list can be split without parsing it. */
export async function* yamlParts(buffer: TextBuffer, list: ListStart | undefined): AsyncGenerator<Part> {
  const parser = new YamlParser();
  if (list === undefined) {
    await buffer.readToEnd();
    yield { role: 'document', node: parser.parse(buffer.line, buffer.text) };
    return;
  }
  const nextEntry = new RegExp(`\n${list.indent}-[ \t\n]`, 'g');
  for (let { offset } = list; buffer.text !== '';) {
    nextEntry.lastIndex = offset + groupCharacters;
    const match = nextEntry.exec(buffer.text);
    if (match === null && (await buffer.grow(yamlEntryMebibytesMax))) continue;
    offset = 0;
    const length = match === null ? buffer.text.length : match.index + 1;
    yield { role: 'document', node: parser.parse(buffer.line, buffer.take(length)) };
  }
}

/** Parses the pieces of one file, and keeps their anchors for the later pieces. */
class YamlParser {
  private readonly anchors = new Map<string, SyntaxNode>();
  private anchoredCharacters = 0;
  private mergedFields = 0;
  private lines = new LineCounter();
  private firstLine = 1;

  parse(firstLine: number, text: string): SyntaxNode {
    checkTokens(firstLine, text);
    this.firstLine = firstLine;
    this.lines = new LineCounter();
    this.mergedFields = 0;
    // This schema converts no scalars. The library's own search for repeated names takes quadratic time.
    const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter: this.lines };
    const { contents, errors } = parseDocument(text, options);
    const [error] = errors;
    if (error !== undefined) {
      const problem = error.code === 'MULTIPLE_DOCS' ? 'a second YAML document begins; split the file' : error.message;
      throw new FileError(this.lineAt(error.pos[0]), problem);
    }
    const anchors = this.anchors.size;
    const node = this.convert(contents, firstLine);
    // An anchor keeps the text of its whole piece in memory.
    if (this.anchors.size > anchors) this.anchoredCharacters += text.length;
    if (this.anchoredCharacters > documentMebibytesMax * mebibyte)
      throw limitError(firstLine, documentMebibytesMax, 'MiB with anchors');
    return node;
  }

  private lineAt(offset: number): number {
    return this.firstLine + this.lines.linePos(offset).line - 1;
  }

  private convert(source: ParsedNode | null, parentLine: number): SyntaxNode {
    if (source === null) return { type: 'null', line: parentLine, text: '' };
    const line = this.lineAt(source.range[0]);
    if (isAlias(source)) {
      const target = this.anchors.get(source.source);
      if (target !== undefined) return { ...target, line };
      throw new FileError(line, `the alias *${source.source} has no anchor; if it is text, put the value in quotes`);
    }
    const tag = source.tag?.replace('tag:yaml.org,2002:', '!!');
    if (tag !== undefined && tag !== '!!str')
      throw new FileError(line, `${tag} is a YAML tag; if it is text, put the value in quotes`);
    let node: SyntaxNode;
    if (isScalar(source)) {
      const isNull = source.type === 'PLAIN' && tag === undefined && /^(?:~|null|Null|NULL|)$/.test(source.source);
      node = { type: isNull ? 'null' : 'scalar', line, text: source.source };
    } else if (isSeq(source))
      node = { type: 'list', line, items: source.items.map((item) => this.convert(item, line)) };
    else node = this.convertMap(source, line);
    if (source.anchor !== undefined) this.anchors.set(source.anchor, node);
    return node;
  }

  private convertMap(source: YAMLMap.Parsed, line: number): SyntaxNode {
    const map = emptyMap(line);
    const merged: SyntaxNode[] = [];
    for (const { key, value } of source.items) {
      const name = this.convert(key, line);
      if (!('text' in name)) throw new FileError(name.line, 'a name must be text; put text with braces in quotes');
      const node = this.convert(value, name.line);
      const isMerge = name.text === '<<' && isScalar(key) && key.type === 'PLAIN';
      if (isMerge) merged.push(...(node.type === 'list' ? node.items : [node]));
      else addField(map, name.text, node);
    }
    for (const other of merged) {
      if (other.type !== 'map') throw new FileError(other.line, '<< merges only mappings');
      this.mergedFields += other.fields.size;
      if (this.mergedFields > valuesMax) throw limitError(line, valuesMax, 'values');
      for (const [name, node] of other.fields) if (!map.fields.has(name)) map.fields.set(name, node);
    }
    return map;
  }
}

function checkTokens(line: number, text: string): void {
  // A character results in at most two tokens.
  if (2 * text.length < yamlTokensMax) return;
  let count = 0;
  for (const _ of new Lexer().lex(text)) {
    if (++count > yamlTokensMax) throw limitError(line, yamlTokensMax, 'YAML tokens');
  }
}
