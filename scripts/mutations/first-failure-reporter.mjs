// This reporter of node:test prints a line for each test at once, so that mutated-copy.mjs can stop at a failure.

/** @param {AsyncIterable<import('node:test/reporters').TestEvent>} events */
// biome-ignore lint/style/noDefaultExport: node:test takes a reporter from the default export.
export default async function* reporter(events) {
  for await (const event of events) {
    if (event.type === 'test:pass') yield 'ok\n';
    if (event.type === 'test:fail') yield `FAIL\t${event.data.name}\t${event.data.file ?? ''}\n`;
  }
}
