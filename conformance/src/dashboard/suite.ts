import { commandOf, repositoryDir, run, type ServerKind, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runCertificatesPart } from './certificates-part.ts';

// Uses the web dashboard in a browser: the tests of the dashboard itself with each version of etcd, and clients with
// certificates.

const testsTimeoutMs = 10 * 60_000;

/** The tests of the dashboard start an etcd if this variable names one. */
const variable = 'DASHBOARD_ETCD';

async function runTests(kind: ServerKind, report: Report): Promise<void> {
  const program = serverProgram(kind);
  if (report.lacks(`dashboard with ${kind}`, program)) return;
  const args = ['scripts/test.mjs', 'packages/dashboard/dist/app', '--test-reporter=tap'];
  const { stdout, stderr } = await run(process.execPath, args, {
    cwd: repositoryDir,
    env: kind === 'quorate' ? {} : { [variable]: commandOf(program) },
    timeoutMs: testsTimeoutMs,
  });
  // Tests that use a browser belong to a suite, so their lines are indented.
  const results = [...stdout.matchAll(/^ +(not ok|ok) \d+ - (.*)\n((?: +.*\n)*?)(?= +(?:not ok|ok|1\.\.)|$)/gm)];
  if (results.length === 0) report.fail(`dashboard with ${kind}`, stderr || stdout);
  for (const [, result, name, details = ''] of results) {
    if (result === 'ok') report.pass(`dashboard with ${kind}: ${name}`);
    else report.fail(`dashboard with ${kind}: ${name}`, details);
  }
}

export async function runDashboardSuite({ filter }: Options, report: Report): Promise<void> {
  for (const kind of ['quorate', 'etcd37', 'etcd34'] as const) {
    if (kind.includes(filter)) await runTests(kind, report);
  }
  if ('certificates'.includes(filter)) await runCertificatesPart(report);
}
