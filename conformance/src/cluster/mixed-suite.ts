import { minorVersion, type ServerKind, serverProgram } from '@quorate/harness';
import { mixedKindsOf, type Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { LiveCluster } from './live-cluster.ts';
import { authPart } from './mixed-auth.ts';
import { leasePart } from './mixed-leases.ts';
import { memberParts } from './mixed-members.ts';
import type { MixedPart } from './mixed-part.ts';
import { rollingParts } from './mixed-rolling.ts';
import { slowDiskPart } from './mixed-slow-disk.ts';
import { snapshotPart } from './mixed-snapshots.ts';

const parts: readonly MixedPart[] = [...memberParts, leasePart, snapshotPart, slowDiskPart, authPart, ...rollingParts];

async function runPart(part: MixedPart, etcdKind: ServerKind, options: Options, report: Report): Promise<void> {
  const kindUnderTest = options.serverUnderTest;
  const name = `mixed ${etcdKind} and ${kindUnderTest}, ${part.name}`;
  if (!name.includes(options.filter)) return;
  const { seed, keep } = options;
  const run = { etcdKind, kindUnderTest };
  const { extraArgs = () => [] } = part;
  let live: LiveCluster | undefined;
  try {
    live = await LiveCluster.start(name, report, {
      kinds: part.kinds(run),
      underTest: kindUnderTest,
      seed,
      keep,
      extraArgs,
    });
    await part.run(live, run);
  } catch (error) {
    report.fail(name, `${errorText(error)}\n${live?.cluster.logTails() ?? ''}`);
  } finally {
    await live?.close();
  }
}

/** Runs clusters of etcd members together with members under test. */
export async function runMixedSuite(options: Options, report: Report): Promise<void> {
  const isQuick = options.minutes === 0;
  for (const etcdKind of options.quick ? mixedKindsOf(options).slice(-1) : mixedKindsOf(options)) {
    if (report.lacks(`mixed with ${etcdKind}`, serverProgram(etcdKind))) continue;
    const isBothEtcd = etcdKind !== 'quorate' && options.serverUnderTest !== 'quorate';
    if (isBothEtcd && Math.abs(minorVersion(etcdKind) - minorVersion(options.serverUnderTest)) > 1) {
      report.skip(`mixed with ${etcdKind}`, 'only adjacent versions of the real etcd run in one cluster');
      continue;
    }
    for (const part of parts) if (part.quick || !isQuick) await runPart(part, etcdKind, options, report);
  }
}
