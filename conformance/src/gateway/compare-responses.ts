import type { ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';
import { unifiedDiff } from '../support/diff.ts';
import { shouldRun } from '../support/parts.ts';
import type { Report } from '../support/report.ts';

/** Maps the name of a check to the response text. */
export type NamedResponses = ReadonlyMap<string, string>;

/**
 * Compares the responses of two servers that run one after the other, for parts that a {@link ServerPair} does not
 * support.
 */
export async function compareResponses(
  part: string,
  options: Options,
  report: Report,
  collect: (kind: ServerKind) => Promise<NamedResponses>,
): Promise<void> {
  if (!shouldRun(part, options, report)) return;
  await report.guard(part, async () => {
    const reference = await collect(options.reference);
    const underTest = await collect(options.serverUnderTest);
    for (const [name, response] of reference) {
      const diff = unifiedDiff(response, underTest.get(name) ?? '');
      if (diff === '') report.pass(`${part}: ${name}`);
      else report.fail(`${part}: ${name}`, diff);
    }
  });
}
