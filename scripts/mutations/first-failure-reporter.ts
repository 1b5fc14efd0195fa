// This reporter of node:test prints a line for each test at once, so that mutated-copy.ts can stop at a failure.
import type { TestEvent } from 'node:test/reporters';

// biome-ignore lint/style/noDefaultExport: node:test takes a reporter from the default export.
export default async function* reporter(events: AsyncIterable<TestEvent>) {
  for await (const event of events) {
    if (event.type === 'test:pass') yield 'ok\n';
    if (event.type === 'test:fail') yield `FAIL\t${event.data.name}\t${event.data.file ?? ''}\n`;
  }
}
