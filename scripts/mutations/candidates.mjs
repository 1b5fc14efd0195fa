// Lists the one-line mutations of a module that the compiler has written.

/** @type {[RegExp, string][]} */
const replacements = [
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
  [/(?<=^\s*(?:else )?if \().*(?=\)(?: \{)?$)/g, 'false'],
  [/(?<=^\s+)(?:await )?[\w?]+(?:\.[\w?]+)+\(.*\)(?=;$)/g, ''],
];

/** Such lines decide nothing about data, access or leases. */
const skippedLine = /^\s*(?:\/?\*|\/\/|import )|\b(?:assert|logger|metrics|warnings)\b|\blog\(|[gG]auge|[cC]ounter/;
const text = /'(?:[^'\\]|\\.)*'|`[^`]*`|"[^"]*"/g;

/**
 * @param {string} file the end of the module's path
 * @param {string} source
 * @returns {(import('./edit.mjs').Edit & { line: string, changed: string })[]}
 */
export function candidatesOf(file, source) {
  const lines = source.split('\n');
  return lines.flatMap((line, at) => {
    if (skippedLine.test(line)) return [];
    const code = line.replace(text, ({ length }) => '_'.repeat(length));
    // The lines before it make a repeated line unique.
    let first = at;
    while (first > 0 && source.split(lines.slice(first, at + 1).join('\n')).length > 2) first--;
    const withContext = (/** @type {string} */ last) => [...lines.slice(first, at), last].join('\n');
    return replacements.flatMap(([pattern, replacement]) =>
      [...code.matchAll(pattern)].map(({ index, 0: found }) => {
        const changed = line.slice(0, index) + replacement + line.slice(index + found.length);
        return { file, from: withContext(line), to: withContext(changed), line: line.trim(), changed: changed.trim() };
      }),
    );
  });
}
