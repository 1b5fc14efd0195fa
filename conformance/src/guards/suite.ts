import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runExpensiveRequests } from './expensive-requests.ts';
import { HONEST, runHonestClients } from './honest-clients.ts';
import { PAIRS, runHonestPairs } from './honest-pairs.ts';
import { MANY_KEYS, runManyKeys } from './many-keys.ts';
import { planPasses } from './plan.ts';
import { runSmallContainer, SMALL_CONTAINER } from './small-container.ts';

const ABUSIVE = 'abusive';
/** The short form starts no further abusive case after this time. */
const QUICK_MS = 35_000;

/** Checks that neither an expensive request nor a small container stops a member or delays its other clients. */
async function runAbusiveHalf(options: Options, report: Report): Promise<void> {
  const hasRequests = planPasses(options.seed, options.filter).length > 0;
  const hasContainers = SMALL_CONTAINER.includes(options.filter);
  const hasManyKeys = !options.quick && MANY_KEYS.includes(options.filter);
  if (!hasRequests && !hasContainers && !hasManyKeys) throw new Error(`no kind of request matches "${options.filter}"`);
  const quickEndMs = performance.now() + QUICK_MS;
  if (hasContainers) await report.guard(SMALL_CONTAINER, () => runSmallContainer(options, report));
  if (hasManyKeys) await report.guard(MANY_KEYS, () => runManyKeys(options, report));
  if (hasRequests) await report.guard('guards', () => runExpensiveRequests(options, report, quickEndMs));
}

export async function runGuardsSuite(options: Options, report: Report): Promise<void> {
  if (process.platform !== 'linux') return report.missing('guards', 'the suite needs Linux');
  const { filter } = options;
  if (filter.startsWith(HONEST)) return runHonestClients(options, report);
  if (filter.startsWith(PAIRS)) return runHonestPairs(options, report);
  await runAbusiveHalf({ ...options, filter: filter === ABUSIVE ? '' : filter }, report);
  if (filter !== '') return;
  await runHonestClients(options, report);
  await runHonestPairs(options, report);
}
