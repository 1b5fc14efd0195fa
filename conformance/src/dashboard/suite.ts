import { findChromium, findFirefox } from '@quorate/dashboard/browser';
import { commandOf, repositoryDir, run, type ServerKind, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runCertificatesPart } from './certificates-part.ts';

// Uses the web dashboard in a browser: the tests of the dashboard itself with each version of etcd, and clients with
// certificates. A part is named after its browser and its server, as in `firefox etcd35`.

const testsTimeoutMs = 30 * 60_000;

/** The tests of the dashboard start an etcd if this variable names one. */
const variable = 'DASHBOARD_ETCD';

interface TestedBrowser {
  /** The value of `TEST_BROWSER`. */
  readonly name: string;
  readonly find: () => string | undefined;
  readonly kinds: readonly ServerKind[];
}

const browsers: readonly TestedBrowser[] = [
  { name: 'chromium', find: findChromium, kinds: ['quorate', 'etcd37', 'etcd35', 'etcd34'] },
  { name: 'firefox', find: findFirefox, kinds: ['quorate', 'etcd37', 'etcd35'] },
];

async function runTests(browser: TestedBrowser, kind: ServerKind, report: Report): Promise<void> {
  const part = `dashboard in ${browser.name} with ${kind}`;
  const program = serverProgram(kind);
  if (report.lacks(part, program)) return;
  if (browser.find() === undefined) {
    report.missing(part, `no ${browser.name} on PATH`);
    return;
  }
  const args = ['scripts/test.ts', 'packages/dashboard/src', '--test-reporter=tap'];
  const { stdout, stderr } = await run(process.execPath, args, {
    cwd: repositoryDir,
    env: { TEST_BROWSER: browser.name, ...(kind === 'quorate' ? {} : { [variable]: commandOf(program) }) },
    timeoutMs: testsTimeoutMs,
  });
  // Tests that use a browser belong to a suite, so their lines are indented.
  const results = [...stdout.matchAll(/^ +(not ok|ok) \d+ - (.*)\n((?: +.*\n)*?)(?= +(?:not ok|ok|1\.\.)|$)/gm)];
  if (results.length === 0) report.fail(part, stderr || stdout);
  for (const [, result, name, details = ''] of results) {
    if (result === 'ok') report.pass(`${part}: ${name}`);
    else report.fail(`${part}: ${name}`, details);
  }
}

export async function runDashboardSuite({ filter }: Options, report: Report): Promise<void> {
  for (const browser of browsers) {
    for (const kind of browser.kinds) {
      if (`${browser.name} ${kind}`.includes(filter)) await runTests(browser, kind, report);
    }
  }
  if ('chromium certificates'.includes(filter)) await runCertificatesPart(report);
}
