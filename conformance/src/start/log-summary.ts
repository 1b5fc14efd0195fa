/** The fields of the log lines, by level and message. */
export type LogSummary = Map<string, Set<string>>;

const commonFields = new Set(['level', 'ts', 'caller', 'msg', 'stacktrace']);

/**
 * Adds JSON log lines and masks the variable text of messages. Skips the lines of Raft, because they depend on random
 * elections.
 */
export function addLines(summary: LogSummary, text: string): void {
  for (const line of text.split('\n')) {
    if (!line.startsWith('{')) continue;
    const entry = JSON.parse(line) as Readonly<Record<string, unknown>>;
    if (entry.logger === 'raft') continue;
    const key = `${entry.level} ${String(entry.msg).replace(/\/[^\s)]*|0x[0-9a-f]+/g, 'MASKED')}`;
    const fields = summary.get(key) ?? new Set();
    for (const field of Object.keys(entry)) if (!commonFields.has(field)) fields.add(field);
    summary.set(key, fields);
  }
}

/** The reasons for lines and fields that only one server logs. */
export interface Explanations {
  readonly ofReference: readonly (readonly [line: RegExp, reason: string])[];
  readonly ofUnderTest: readonly (readonly [line: RegExp, reason: string])[];
  readonly fields: readonly (readonly [line: RegExp, field: RegExp, reason: string])[];
}

/** Returns the unexplained lines and fields that only the reference or only the server under test has. */
export function differences(reference: LogSummary, underTest: LogSummary, explained: Explanations): string[] {
  const isExplained = (list: Explanations['ofReference'], line: string) => list.some(([pattern]) => pattern.test(line));
  const missing = [...reference.keys()].filter((line) => !underTest.has(line));
  const more = [...underTest.keys()].filter((line) => !reference.has(line));
  const found = [
    ...missing.filter((line) => !isExplained(explained.ofReference, line)).map((line) => `missing: ${line}`),
    ...more.filter((line) => !isExplained(explained.ofUnderTest, line)).map((line) => `more: ${line}`),
  ];
  for (const [line, fields] of reference) {
    const otherFields = underTest.get(line);
    if (otherFields === undefined) continue;
    for (const field of fields) {
      const isKnown = explained.fields.some(([of, name]) => of.test(line) && name.test(field));
      if (!otherFields.has(field) && !isKnown) found.push(`missing: ${line}: ${field}`);
    }
  }
  return found.sort();
}
