import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { edgeCases } from './edge-cases.ts';
import { runPart } from './pair.ts';

/** Runs the fixed edge cases, one group after the other, on one pair of servers. */
export async function runEdgePart(options: Options, report: Report, directory: string): Promise<void> {
  await runPart('grpc edges', options, report, directory, [], async (pair) => {
    for (const [group, cases] of edgeCases) {
      for (const { name, method, request, ok, ...rest } of cases) {
        await pair.unary(`${group}: ${name}`, method, request, { ...rest, expectOk: ok });
      }
    }
  });
}
