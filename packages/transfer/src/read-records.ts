import { concatBytes } from '@quorate/base';
import { assignment, envParts } from './env-parts.ts';
import { FileError } from './file-error.ts';
import { jsonParts } from './json-parts.ts';
import { documentMebibytesMax } from './limits.ts';
import type { FileKind, KeyRecord } from './record.ts';
import { RecordReader } from './record-reader.ts';
import type { Part } from './syntax-node.ts';
import { TextBuffer } from './text-buffer.ts';
import type { Warnings } from './warnings.ts';

export interface ReadOptions {
  /** By default the content tells the kind. */
  readonly kind?: FileKind | undefined;
  /** Is put before each key. */
  readonly prefix?: Uint8Array;
}

/** Matches the start of the first line that is neither empty, a comment, nor a directive or document marker of YAML. */
const firstContent = /(?<![^\n])(?!%|---[ \t]*(?:[#\n]|$))[ \t]*[^\s#]/;
/** So much of the first line is enough to tell the syntax. */
const lookaheadCharacters = 1_024;

/** Reads the keys of a file. @throws FileError */
export async function* readRecords(
  file: AsyncIterable<Uint8Array>,
  warnings: Warnings,
  { kind, prefix }: ReadOptions = {},
): AsyncGenerator<KeyRecord> {
  const chunks = file[Symbol.asyncIterator]();
  const reader = new RecordReader(warnings, kind);
  const prefixed = (record: KeyRecord): KeyRecord =>
    prefix?.length ? { ...record, key: concatBytes([prefix, record.key]) } : record;
  try {
    for await (const part of await partsOf(new TextBuffer(chunks), warnings, kind)) {
      for (const record of reader.read(part)) yield prefixed(record);
    }
    for (const record of reader.end()) yield prefixed(record);
  } finally {
    await chunks.return?.();
  }
}

/** Chooses the parser by the first line with content. */
async function partsOf(buffer: TextBuffer, warnings: Warnings, kind?: FileKind): Promise<AsyncIterable<Part> | []> {
  let offset = -1;
  while (offset < 0 || buffer.text.length < offset + lookaheadCharacters) {
    if (!(await buffer.grow(documentMebibytesMax))) break;
    offset = buffer.text.search(firstContent);
  }
  if (offset < 0) {
    warnings.add('emptyFile');
    return [];
  }
  const content = buffer.text.slice(offset);
  if (kind === 'env' || (kind === undefined && assignment.test(content))) return envParts(buffer, warnings);
  if (/^\s*[[{]/.test(buffer.text)) return jsonParts(buffer, kind !== 'tree');
  if (/^\s*(?:\/\/\s|\/\*|```)/.test(content)) {
    buffer.take(offset);
    throw new FileError(buffer.line, 'neither JSON nor YAML has such a comment or Markdown fence; remove it');
  }
  const indent = kind === 'tree' ? undefined : /^( *)-[ \t\n]/.exec(content)?.[1];
  // Only YAML needs the large library.
  const { yamlParts } = await import('./yaml-parts.ts');
  return yamlParts(buffer, indent === undefined ? undefined : { offset, indent });
}
