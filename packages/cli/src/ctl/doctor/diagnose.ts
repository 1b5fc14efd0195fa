import { checkCertificates } from './checks/certificates.ts';
import type { Context } from './checks/context.ts';
import { checkData } from './checks/data.ts';
import { checkDisks } from './checks/disk.ts';
import { checkLag } from './checks/lag.ts';
import { checkQuorum } from './checks/quorum.ts';
import { checkSpace } from './checks/space.ts';
import { checkVersions } from './checks/versions.ts';
import { ClusterView } from './cluster-view.ts';
import type { CommandWriter } from './command-writer.ts';
import { type Finding, findingCodes, type Result, type Skipped, severities, step } from './finding.ts';
import { isFailure, type Observations, type Prefixes } from './observations.ts';

export interface Diagnosis {
  readonly status: 'healthy' | 'warning' | 'critical';
  readonly view: ClusterView;
  /** The worst finding is the first. */
  readonly findings: readonly Finding[];
  readonly skipped: readonly Skipped[];
  readonly prefixes: Prefixes | undefined;
}

type Check = (context: Context) => Result[];

const memberChecks: readonly Check[] = [checkQuorum, checkLag, checkData, checkSpace, checkDisks, checkVersions];

export function diagnose(observations: Observations, command: CommandWriter): Diagnosis {
  const view = new ClusterView(observations.responders, observations.failed);
  const checks = [...(view.responders.length === 0 ? [unreachable] : memberChecks), checkCertificates];
  const results = checks.flatMap((check): Result[] => check({ observations, view, command }));
  const findings = results
    .filter((result) => 'code' in result)
    .sort(
      (a, b) =>
        severities.indexOf(a.severity) - severities.indexOf(b.severity) ||
        findingCodes.indexOf(a.code) - findingCodes.indexOf(b.code),
    );
  const worst = findings[0]?.severity ?? 'note';
  return {
    status: worst === 'note' ? 'healthy' : worst,
    view,
    findings,
    skipped: results.filter((result) => 'check' in result),
    prefixes: isFailure(observations.prefixes) ? undefined : observations.prefixes,
  };
}

function unreachable({ view: { failed } }: Context): Finding[] {
  const usual = 'Check that the members run. One that starts without a majority may not respond before the others do.';
  return [
    {
      code: 'cluster-unreachable',
      severity: 'critical',
      summary: `No endpoint can be examined (${failed.map(({ endpoint, problem }) => `${endpoint}: ${problem}`).join('; ')}).`,
      members: [],
      steps: [...new Set(failed.map(({ hint }) => hint ?? usual))].map((text) => step(text)),
    },
  ];
}
