import { allMethods } from '@quorate/api';
import { scratchDir } from '@quorate/harness';
import { runPart } from '../grpc/pair.ts';
import { type Options, referencesOf } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runAccess, runAllOrigins, runDefaultOrigins, runListeners, runWithoutGateway } from './flags-part.ts';
import { runHttpListener } from './http-listener-part.ts';
import { HttpPair } from './http-pair.ts';
import { runHealth, runJsonForms, runPages, runPaths, runRequestsPage } from './http-part.ts';
import { runLeaderless } from './leaderless-part.ts';
import { runLearner } from './learner-part.ts';
import { coveredPaths, runAuth, runLockRoutes, runRoutes } from './routes-part.ts';
import { runSecure } from './secure-part.ts';
import { runStreams, runWebSockets } from './stream-part.ts';

type Body = (http: HttpPair) => Promise<void>;

const parts: readonly (readonly [name: string, body: Body, extraArgs?: readonly string[]])[] = [
  ['routes', runRoutes],
  ['auth', runAuth],
  ['JSON forms', runJsonForms],
  ['paths and methods', runPaths],
  ['health', runHealth],
  ['pages', runPages],
  ['requests', runRequestsPage, ['--log-level=debug']],
  ['streams', runStreams],
  ['WebSockets', runWebSockets],
  ['access', runAccess, ['--cors=http://a:1,https://b:2', '--host-whitelist=example.com,127.0.0.1']],
  ['default origins', runDefaultOrigins],
  ['all origins', runAllOrigins, ['--cors=*']],
  ['no gateway', runWithoutGateway, ['--enable-grpc-gateway=false']],
];

/** The parts that are also compared with etcd 3.4. In the others more has changed since than stayed the same. */
const partsOf34: ReadonlySet<string> = new Set([
  'routes',
  'JSON forms',
  'paths and methods',
  'health',
  'streams',
  'access',
]);

/** Compares everything that a server offers over HTTP on the client port. */
export async function runGatewaySuite(options: Options, report: Report): Promise<void> {
  const directory = scratchDir('gateway');
  checkCoverage(report);
  for (const reference of referencesOf(options)) {
    for (const [name, body, extraArgs = []] of parts) {
      if (reference === 'etcd34' && !partsOf34.has(name)) continue;
      const part = reference === 'etcd34' ? `gateway: etcd 3.4: ${name}` : `gateway: ${name}`;
      await runPart(part, { ...options, reference }, report, directory, extraArgs, (pair) => body(new HttpPair(pair)));
    }
  }
  await runListeners(options, report, directory);
  await runHttpListener(options, report);
  await runSecure(options, report, directory);
  await runLeaderless(options, report, directory);
  await runLearner(options, report, directory);
  await runPart('gateway: locks and elections', options, report, directory, [], (pair) =>
    runLockRoutes(new HttpPair(pair)),
  );
}

function checkCoverage(report: Report): void {
  const covered = coveredPaths();
  const routes = allMethods.flatMap((method) => method.http.map(({ path }) => path));
  const missing = routes.filter((path) => !covered.has(path));
  report.verdict('gateway: every route is requested', missing);
}
