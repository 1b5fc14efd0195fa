import { IncompleteJson, JsonParser } from './json-parser.ts';
import { jsonMebibytesMax } from './limits.ts';
import { addField, emptyMap, type Part } from './syntax-node.ts';
import type { TextBuffer } from './text-buffer.ts';

/** Matches a response of etcd up to the list of its keys. `jq --sort-keys` puts the count first. */
const responseStart = /^\{\s*(?:"count"[^,]*,\s*)?(?:"header"\s*:\s*\{[^{}]*\}\s*,\s*)?"kvs"\s*:\s*\[/;

/**
 * Reads any number of JSON values, in lines or indented.
 * @param streamsLists yields the entries of a list or of a response one by one
 */
export async function* jsonParts(buffer: TextBuffer, streamsLists: boolean): AsyncGenerator<Part> {
  while (await skipSpace(buffer)) {
    const start = await parse(buffer, (parser) => {
      if (!streamsLists) return parser.value();
      if (parser.accept('[')) return 'entry';
      parser.position = responseStart.exec(buffer.text)?.[0].length ?? 0;
      return parser.position > 0 ? 'kv' : parser.value();
    });
    if (typeof start !== 'string') {
      yield { role: 'document', node: start };
      continue;
    }
    let more = await parse(buffer, (parser) => !parser.accept(']'));
    while (more) {
      yield { role: start, node: await parse(buffer, (parser) => parser.value()) };
      more = await parse(buffer, (parser) => parser.continues(']'));
    }
    if (start === 'kv') yield await parse(buffer, (parser) => restOfResponse(parser, buffer.line));
  }
}

function restOfResponse(parser: JsonParser, line: number): Part {
  const node = emptyMap(line);
  addField(node, 'kvs', { type: 'list', line, items: [] });
  return { role: 'document', node: parser.continues('}') ? parser.fields(node) : node };
}

/** Returns false at the end of the file. */
async function skipSpace(buffer: TextBuffer): Promise<boolean> {
  do {
    buffer.take(buffer.text.search(/\S|$/));
    if (buffer.text !== '') return true;
  } while (await buffer.grow(jsonMebibytesMax));
  return false;
}

/** Repeats a step of the parser with more text until it is complete. */
async function parse<Result>(buffer: TextBuffer, step: (parser: JsonParser) => Result): Promise<Result> {
  for (;;) {
    const parser = new JsonParser(buffer.text, buffer.line);
    try {
      const result = step(parser);
      buffer.take(parser.position);
      return result;
    } catch (error) {
      if (!(error instanceof IncompleteJson && (await buffer.grow(jsonMebibytesMax)))) throw error;
    }
  }
}
