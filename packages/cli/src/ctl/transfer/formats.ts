import type { Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import { encodingOf } from '../../text-encoding.ts';
import { type ExportedKey, type KeyRecord, RecordError, readRecord } from './record.ts';

/** `json`: one JSON object a line. `yaml`: a YAML list. */
export type FileFormat = 'json' | 'yaml';

/** Returns a function that formats a key as one or more lines, without the last line end. */
export async function recordWriter(format: FileFormat): Promise<(record: ExportedKey) => string> {
  if (format === 'json') return (record) => JSON.stringify(record);
  return (await import('./yaml.ts')).yamlOf;
}

/**
 * Reads exported keys: JSON Lines, a JSON list or a YAML list, in UTF-8 or UTF-16. Only JSON Lines are read piece by piece, so that they can
 * have any length.
 * @throws RecordError
 */
export async function* readRecords(input: Readable): AsyncGenerator<KeyRecord, void, undefined> {
  const texts = withLineFeeds(decoded(input));
  let begin = '';
  // Leaving a `for await` would close the generator.
  while (begin.trim() === '') {
    const { done, value } = await texts.next();
    if (done) return;
    begin += value;
  }
  if (begin.trimStart().startsWith('{')) yield* readLines(begin, texts);
  else yield* readList(begin, texts);
}

/** Replaces the line ends CR and CR LF, whose two characters may be in different parts. */
async function* withLineFeeds(texts: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  let isAfterReturn = false;
  for await (const text of texts) {
    if (text === '') continue;
    yield text.slice(isAfterReturn && text.startsWith('\n') ? 1 : 0).replace(/\r\n?/g, '\n');
    isAfterReturn = text.endsWith('\r');
  }
}

async function* decoded(input: Readable): AsyncGenerator<string, void, undefined> {
  let decoder: TextDecoder | undefined;
  let first = Buffer.alloc(0);
  for await (const chunk of input.iterator({ destroyOnReturn: false })) {
    const bytes = Buffer.from(chunk as Uint8Array);
    if (decoder === undefined) {
      first = Buffer.concat([first, bytes]);
      if (first.length < 2) continue;
      decoder = new TextDecoder(encodingOf(first), { fatal: true });
      yield decode(decoder, first);
    } else {
      yield decode(decoder, bytes);
    }
  }
  yield decoder === undefined ? first.toString() : decode(decoder, undefined);
}

/** @param bytes is undefined at the end of the file */
function decode(decoder: TextDecoder, bytes: Uint8Array | undefined): string {
  try {
    return decoder.decode(bytes, { stream: bytes !== undefined });
  } catch {
    throw new RecordError(`the file is not text in ${decoder.encoding.toUpperCase()}`);
  }
}

async function* readLines(begin: string, texts: AsyncIterable<string>): AsyncGenerator<KeyRecord, void, undefined> {
  let number = 0;
  let rest = begin;
  const read = (line: string): KeyRecord | undefined => {
    number++;
    if (line.trim() === '') return undefined;
    return readRecord(parseJson(line, `line ${number}`), `line ${number}`);
  };
  function* complete(): Generator<KeyRecord> {
    let start = 0;
    for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n', start)) {
      const record = read(rest.slice(start, end));
      start = end + 1;
      if (record !== undefined) yield record;
    }
    rest = rest.slice(start);
  }
  yield* complete();
  for await (const text of texts) {
    rest += text;
    yield* complete();
  }
  const last = read(rest);
  if (last !== undefined) yield last;
}

function parseJson(text: string, place: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new RecordError(`${place}: ${(error as Error).message}`);
  }
}

async function* readList(begin: string, texts: AsyncIterable<string>): AsyncGenerator<KeyRecord, void, undefined> {
  let text = begin;
  for await (const more of texts) text += more;
  let list: unknown;
  if (text.trimStart().startsWith('[')) {
    list = parseJson(text, 'the file');
  } else {
    const { parseYaml } = await import('./yaml.ts');
    try {
      list = parseYaml(text) ?? [];
    } catch (error) {
      throw new RecordError((error as Error).message);
    }
  }
  if (!Array.isArray(list))
    throw new RecordError('the file must contain a list of keys, or one JSON object in each line and no comments');
  for (const [i, item] of list.entries()) yield readRecord(item, `entry ${i + 1}`);
}
