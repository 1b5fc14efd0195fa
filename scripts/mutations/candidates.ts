// Lists the one-line mutations of a module.
import { stripTypeScriptTypes } from 'node:module';
import type { Edit } from './edit.ts';

const replacements: [RegExp, string][] = [
  [/ === /g, ' !== '],
  [/ !== /g, ' === '],
  [/ <= /g, ' < '],
  [/ >= /g, ' > '],
  [/ < /g, ' <= '],
  [/ > /g, ' >= '],
  [/ && /g, ' || '],
  [/ \|\| /g, ' && '],
  [/ \+ /g, ' - '],
  [/ - /g, ' + '],
  [/\btrue\b/g, 'false'],
  [/\bfalse\b/g, 'true'],
  [/Math\.max/g, 'Math.min'],
  [/Math\.min/g, 'Math.max'],
  [/\.some\(/g, '.every('],
  [/\.every\(/g, '.some('],
  // These two remove a guard, and a call.
  [/(?<=\bif \()(?:[^()]|\((?:[^()]|\([^()]*\))*\))+(?=\))/g, 'false'],
  [/(?<=^\s+(?:if \(.*\) |else )?)(?:await )?[\w?]+(?:\.[\w?]+)+\(.*\)(?=;$)/g, 'void 0'],
];

/** Such lines decide nothing about data, access or leases. */
const skippedLine = /^\s*(?:\/?\*|\/\/|import )|\b(?:assert|logger|metrics|warnings)\b|\blog\(|[gG]auge|[cC]ounter/;
const text = /'(?:[^'\\]|\\.)*'|`[^`]*`|"[^"]*"/g;

/** `file` is relative to `packages`. */
export interface Mutation extends Edit {
  readonly line: string;
  readonly changed: string;
}

export function candidatesOf(file: string, source: string): Mutation[] {
  // Spaces replace the types, so that all positions stay the same.
  const withoutTypes = stripTypeScriptTypes(source).split('\n');
  const lines = source.split('\n');
  return lines.flatMap((line, at) => {
    if (skippedLine.test(line)) return [];
    const code = (withoutTypes[at] ?? '').replace(text, ({ length }) => '_'.repeat(length));
    // The lines before it make a repeated line unique.
    let first = at;
    while (first > 0 && source.split(lines.slice(first, at + 1).join('\n')).length > 2) first--;
    const withContext = (last: string) => [...lines.slice(first, at), last].join('\n');
    return replacements.flatMap(([pattern, replacement]) =>
      [...code.matchAll(pattern)].map(({ index, 0: found }) => {
        const changed = line.slice(0, index) + replacement + line.slice(index + found.length);
        return { file, from: withContext(line), to: withContext(changed), line: line.trim(), changed: changed.trim() };
      }),
    );
  });
}
