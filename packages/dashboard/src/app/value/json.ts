import { JsonNumber, JsonObject, type JsonValue, parseJsonDocument } from '@quorate/api';
import { attempt } from '@quorate/base';

/**
 * A JSON value that keeps its numbers as they are written, because 64-bit integers do not fit into those of JavaScript.
 */
export type JsonNode =
  | { readonly kind: 'object'; readonly entries: readonly (readonly [name: string, node: JsonNode])[] }
  | { readonly kind: 'array'; readonly items: readonly JsonNode[] }
  | { readonly kind: 'string'; readonly text: string }
  | { readonly kind: 'literal'; readonly source: string };

function nodeOf(value: JsonValue): JsonNode {
  if (typeof value === 'string') return { kind: 'string', text: value };
  if (value === null || typeof value === 'boolean') return { kind: 'literal', source: String(value) };
  if (value instanceof JsonNumber) return { kind: 'literal', source: value.text };
  if (value instanceof JsonObject)
    return { kind: 'object', entries: value.members.map(([name, inner]) => [name, nodeOf(inner)]) };
  return { kind: 'array', items: value.map(nodeOf) };
}

/** Returns undefined if the text is not JSON, or nested too deeply to show it. */
export function parseJson(text: string): JsonNode | undefined {
  return attempt(() => nodeOf(parseJsonDocument(text, Number.POSITIVE_INFINITY)));
}

/** Formats a value with two spaces for each level. */
export function formatJson(node: JsonNode, indentation = ''): string {
  const inner = `${indentation}  `;
  switch (node.kind) {
    case 'string':
      return JSON.stringify(node.text);
    case 'literal':
      return node.source;
    case 'array':
      if (node.items.length === 0) return '[]';
      return `[\n${node.items.map((item) => inner + formatJson(item, inner)).join(',\n')}\n${indentation}]`;
    case 'object':
      if (node.entries.length === 0) return '{}';
      return `{\n${node.entries
        .map(([name, item]) => `${inner}${JSON.stringify(name)}: ${formatJson(item, inner)}`)
        .join(',\n')}\n${indentation}}`;
    default:
      return node satisfies never;
  }
}
