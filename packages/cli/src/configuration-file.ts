import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { attempt, encodingOf, reasonOf, textFromFile } from '@quorate/base';
import { type FileSource, isRestrictingKey, refuseMisplaced, type SettingNote, UsageError } from 'quorate/config';
import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isScalar,
  LineCounter,
  parseAllDocuments,
  visit,
  type YAMLError,
} from 'yaml';
import { systemErrorText } from './system-error.ts';

/** The file is parsed, but not yet converted to settings. */
export interface ConfigurationFile {
  /** The content as maps, lists and scalars. It is undefined if the file is empty. */
  readonly tree: unknown;
  readonly source: FileSource;
  readonly notes: readonly SettingNote[];
}

/** The key is the error code of the YAML library. Users make these errors most. */
const hints: Readonly<Record<string, string>> = {
  BAD_INDENT: 'indent all keys of one level alike',
  BLOCK_AS_IMPLICIT_KEY: 'indent all keys of one level alike, and put a value that contains ": " in quotes',
  MISSING_CHAR: 'look for a missing comma, quote or bracket, and for a colon without a space after it',
  MULTILINE_IMPLICIT_KEY: 'write a space after the colon of each key',
  TAB_AS_INDENT: 'indent with spaces instead of tabs',
};

/** YAML reads a JavaScript comment as text. */
const comment = /(?:^|\s)(?:\/\/|\/\*)/;

/** Finds positions in the text of a file. */
interface FileText {
  readonly text: string;
  /** Returns the line of an offset in the text. */
  lineAt(offset: number): number;
  /** Tells whether a line of a UTF-8 file has invalid bytes. */
  hasInvalidUtf8(line: number): boolean;
}

/** Reads a YAML or JSON file like etcd. @throws UsageError with the line and a hint */
export function readConfigurationFile(path: string): ConfigurationFile {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const call = (error as NodeJS.ErrnoException).code === 'EISDIR' ? 'read' : 'open';
    throw new UsageError(`${call} ${path}: ${systemErrorText(error)}`, 1, 'verify', {}, { reason: reasonOf(error) });
  }
  const lineCounter = new LineCounter();
  const file: FileText = {
    text: decode(bytes),
    lineAt: (offset) => lineCounter.linePos(offset).line,
    hasInvalidUtf8: (line) => encodingOf(bytes) === 'utf-8' && !isUtf8(lineOf(bytes, line)),
  };
  return parseConfiguration(file, lineCounter);
}

function refuse(problem: string, line?: number, hint?: string): never {
  const prefix = line === undefined ? '' : `line ${line}: `;
  const message = `error converting YAML to JSON: yaml: ${prefix}${problem}`;
  throw new UsageError(message, 1, 'verify', hint === undefined ? {} : { hint }, {
    problem: `the configuration file is not valid YAML: ${prefix}${problem}`,
  });
}

function refuseComment(line: number): never {
  refuse('comments with // or /* are not allowed', line, 'remove the comment, or begin it with #');
}

function refuseEncoding(line: number): never {
  refuse('invalid UTF-8', line, 'save the file as UTF-8');
}

function decode(bytes: Buffer): string {
  const text = textFromFile(bytes).replace(/^\uFEFF+/, '');
  const nul = text.indexOf('\0');
  if (nul >= 0) {
    const line = text.slice(0, nul).split('\n').length;
    refuse('control characters are not allowed', line, 'save the file as UTF-8');
  }
  // The YAML library does not recognize a carriage return as a line end.
  return text.replace(/\r\n?/g, '\n');
}

function lineOf(bytes: Buffer, line: number): Buffer {
  let start = 0;
  for (let current = 1; current < line; current++) start = bytes.indexOf('\n', start) + 1;
  const end = bytes.indexOf('\n', start);
  return bytes.subarray(start, end < 0 ? bytes.length : end);
}

function parseConfiguration(file: FileText, lineCounter: LineCounter): ConfigurationFile {
  // In YAML 1.1 `yes` is a boolean. As in etcd, dates and times such as `10:30` are text, and the last of two equal
  // keys takes effect.
  const documents = parseAllDocuments(file.text, {
    version: '1.1',
    uniqueKeys: false,
    logLevel: 'error',
    prettyErrors: false,
    lineCounter,
    customTags: (tags) =>
      tags.filter(
        (tag) => typeof tag === 'string' || (tag.tag !== 'tag:yaml.org,2002:timestamp' && tag.format !== 'TIME'),
      ),
  });
  const [document, ...others] = Array.isArray(documents) ? documents : [];
  if (document === undefined) return { tree: undefined, source: { at: () => undefined }, notes: [] };
  const [problem] = document.errors;
  if (problem) refuseSyntax(file, problem);
  refuseMisreadText(file, document);
  const tree = treeOf(document);
  const notes = repeatedKeys(file, document);
  for (const other of others) refuseLaterRestrictions(file, other);
  const next = others.find(({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null));
  if (next !== undefined) {
    const fields = { line: file.lineAt(next.range[0]) };
    notes.push({ level: 'warn', message: 'configuration file: only the first document counts', fields });
  }
  return { tree, source: sourceOf(file, document), notes };
}

function refuseSyntax({ text, lineAt, hasInvalidUtf8 }: FileText, { message, code, pos }: YAMLError): never {
  const line = lineAt(pos[0]);
  if (hasInvalidUtf8(line)) refuseEncoding(line);
  const written = text.split('\n')[line - 1] ?? '';
  const isComment = [written, text.slice(pos[0])].some((rest) => /^\s*(?:\/\/|\/\*)/.test(rest));
  if (isComment) refuseComment(line);
  const hint = written.includes('\u00a0') ? 'replace the no-break space by a plain one' : hints[code];
  refuse(message.replace(/\s+/g, ' '), line, hint);
}

/** Rejects text that YAML accepts with an unintended meaning: comments in JSON, and text in another encoding. */
function refuseMisreadText({ text, lineAt, hasInvalidUtf8 }: FileText, document: Document.Parsed): void {
  visit(document, {
    Scalar(role, { range, type, value }, parents) {
      if (!range) return;
      const written = text.slice(range[0], range[1]);
      const line = lineAt(range[0]);
      if (typeof value === 'string' && value.includes('\uFFFD') && hasInvalidUtf8(line)) refuseEncoding(line);
      const isInJson = parents.some((parent) => isCollection(parent) && parent.flow === true);
      if (type !== 'PLAIN' || !isInJson) return;
      const start = written.search(comment);
      if (start >= 0) refuseComment(lineAt(range[0] + start));
      if (role === 'key' && written.includes('\n')) refuse("did not find expected ',' or '}'", line);
    },
  });
}

function repeatedKeys({ lineAt }: FileText, document: Document.Parsed): SettingNote[] {
  const notes: SettingNote[] = [];
  visit(document, {
    Map(_, { items }) {
      const seen = new Map<string, unknown>();
      for (const { key, value } of items) {
        if (!isScalar(key)) continue;
        const name = String(key.value);
        const line = key.range ? lineAt(key.range[0]) : undefined;
        if (seen.has(name)) {
          const [earlier, later] = [seen.get(name), value].map((node) => (isNode(node) ? node.toJS(document) : node));
          if (!isDeepStrictEqual(earlier, later) && isRestrictingKey([name], earlier))
            refuseMisplaced(name, `line ${line} repeats the key`, 'write the key only once');
          const message = 'configuration file: of a key that is given twice the last one counts';
          notes.push({ level: 'warn', message, fields: { key: name, line } });
        }
        seen.set(name, value);
      }
    },
  });
  return notes;
}

function refuseLaterRestrictions({ lineAt }: FileText, document: Document.Parsed): void {
  const remedy = `remove the "---" in line ${lineAt(document.range[0])}`;
  for (const [key, value] of Object.entries(attempt(() => document.toJS()) ?? {}))
    if (isRestrictingKey([key], value)) refuseMisplaced(key, 'only the first document of the file counts', remedy);
}

/** @throws UsageError for example if an alias has no anchor */
function treeOf(document: Document.Parsed): unknown {
  try {
    return document.toJS();
  } catch (error) {
    return refuse((error as Error).message);
  }
}

function sourceOf({ text, lineAt }: FileText, document: Document.Parsed): FileSource {
  return {
    at(path) {
      const parent = path.length === 1 ? document.contents : document.getIn(path.slice(0, -1));
      const pair = isMap(parent)
        ? parent.items.findLast(({ key }) => isScalar(key) && String(key.value) === path.at(-1))
        : undefined;
      if (pair === undefined || !isNode(pair.key) || !pair.key.range) return undefined;
      const line = lineAt(pair.key.range[0]);
      const { value } = pair;
      return isScalar(value) && value.range ? { line, written: text.slice(value.range[0], value.range[1]) } : { line };
    },
  };
}
