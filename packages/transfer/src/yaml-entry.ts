import { parse, stringify } from 'yaml';

/** Editors and parsers change these unless they are in quotes: white space at the ends, and invisible characters. */
const fragileText = /^\s|[^\S\n]$|\s\n$|[^\P{Cc}\n\t]|[\u2028\u2029\ufeff\ufffe\uffff]/u;

/** Returns the lines of one entry of a YAML list. */
export function yamlEntry(fields: Readonly<Record<string, string | number>>): string {
  const texts = Object.values(fields).map(String);
  if (!texts.some((text) => fragileText.test(text))) {
    const entry = stringify([fields], { lineWidth: 0 });
    // A block of lines is easier to read than a quoted string, but it is used only if it keeps the text.
    const hasBlock = texts.some((text) => text.includes('\n'));
    if (!hasBlock || JSON.stringify(parse(entry)) === JSON.stringify([fields])) return entry;
  }
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${inQuotes(value)}\n`);
  return `- ${lines.join('  ')}`;
}

/** A string of JSON is a string of YAML, except that YAML needs more escapes. */
function inQuotes(value: string | number): string {
  const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, escaped);
}
