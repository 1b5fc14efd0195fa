const entriesMax = 1_000;
const bytesMax = 64 * 1024 * 1024;

/** Returns the start of a list, whose newest entry comes first, as far as the page keeps it in memory. */
export function keepNewest<Entry>(entries: readonly Entry[], bytesOf: (entry: Entry) => number): readonly Entry[] {
  let bytes = 0;
  for (const [index, entry] of entries.entries()) {
    if (index === entriesMax || bytes >= bytesMax) return entries.slice(0, index);
    bytes += bytesOf(entry);
  }
  return entries;
}
