import { FileError, quoted } from './file-error.ts';
import { depthMax, limitError, valuesMax } from './limits.ts';
import { addField, emptyMap, type MapNode, type SyntaxNode } from './syntax-node.ts';

/** The text ends within a value. This is a mistake only at the end of the file. */
export class IncompleteJson extends FileError {}

const literal = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;

/**
 * Parses JSON from the start of a text. `JSON.parse` reads only the strings, because it rounds numbers, drops repeated
 * names and has no lines.
 */
export class JsonParser {
  position = 0;
  private readonly text: string;
  private readonly firstLine: number;
  private line: number;
  private values = 0;

  constructor(text: string, line: number) {
    this.text = text;
    this.firstLine = line;
    this.line = line;
  }

  value(depth = 0): SyntaxNode {
    if (depth > depthMax) throw limitError(this.line, depthMax, 'levels');
    if (this.values++ > valuesMax) throw limitError(this.firstLine, valuesMax, 'values');
    const first = this.peek();
    const { line } = this;
    if (first === '"') return { type: 'scalar', line, text: this.string() };
    if (this.accept('{')) return this.accept('}') ? emptyMap(line) : this.fields(emptyMap(line), depth);
    if (!this.accept('[')) return this.literal();
    const items: SyntaxNode[] = [];
    for (let more = !this.accept(']'); more; more = this.continues(']')) items.push(this.value(depth + 1));
    return { type: 'list', line, items };
  }

  /** Reads the remaining fields of an object and its closing brace. */
  fields(map: MapNode, depth = 0): MapNode {
    do {
      if (this.peek() !== '"') throw this.unexpected('a name in double quotes');
      const name = this.string();
      if (!this.accept(':')) throw this.unexpected('":"');
      addField(map, name, this.value(depth + 1));
    } while (this.continues('}'));
    return map;
  }

  /** Reads a comma or the closing character. Returns true for a comma. */
  continues(closing: string): boolean {
    if (this.accept(',')) return true;
    if (this.accept(closing)) return false;
    throw this.unexpected(`"," or "${closing}"`);
  }

  accept(character: string): boolean {
    if (this.peek() !== character) return false;
    this.position++;
    return true;
  }

  private peek(): string {
    for (; ; this.position++) {
      const character = this.text[this.position];
      if (character === undefined) throw this.incomplete();
      if (character === '\n') this.line++;
      else if (character !== ' ' && character !== '\t') return character;
    }
  }

  private string(): string {
    const { text, position: start } = this;
    let end = start + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
    if (end >= text.length) throw this.incomplete();
    this.position = end + 1;
    try {
      return JSON.parse(text.slice(start, end + 1));
    } catch {
      throw new FileError(this.line, 'a string has no closing quote, a wrong escape or a control character');
    }
  }

  private literal(): SyntaxNode {
    const rest = this.text.slice(this.position);
    const length = rest.search(/[^\w.+-]/);
    if (length < 0) throw this.incomplete();
    const text = rest.slice(0, length);
    if (!literal.test(text)) throw this.unexpected('a value', text || undefined);
    this.position += length;
    return { type: text === 'null' ? 'null' : 'scalar', line: this.line, text };
  }

  private unexpected(expected: string, found = this.peek()): FileError {
    return new FileError(this.line, `JSON needs ${expected} here, not ${quoted(found)}`);
  }

  private incomplete(): FileError {
    return new IncompleteJson(this.line, 'the file ends before its JSON is complete');
  }
}
