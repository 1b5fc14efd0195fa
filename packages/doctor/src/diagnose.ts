import { listed } from '@quorate/text-formats';
import { checkAddresses } from './checks/addresses.ts';
import { checkAuthOff } from './checks/auth-off.ts';
import { checkAuthRevisions } from './checks/auth-revisions.ts';
import { checkCertificates } from './checks/certificates.ts';
import { checkConnections } from './checks/connections.ts';
import type { Context } from './checks/context.ts';
import { checkCredentials } from './checks/credentials.ts';
import { checkDamage } from './checks/damage.ts';
import { checkData } from './checks/data.ts';
import { checkDisks } from './checks/disk.ts';
import { checkDivergentEntries } from './checks/divergent-entries.ts';
import { checkEventLoops } from './checks/event-loop.ts';
import { checkFreeSpace } from './checks/free-space.ts';
import { checkGaps } from './checks/gaps.ts';
import { checkHistories } from './checks/histories.ts';
import { checkLag } from './checks/lag.ts';
import { checkMemory } from './checks/memory.ts';
import { checkMove } from './checks/move.ts';
import { checkOpenPorts } from './checks/open-ports.ts';
import { checkQuorum } from './checks/quorum.ts';
import { recovery, startText } from './checks/recovery.ts';
import { checkRefusals } from './checks/refusals.ts';
import { checkSettings } from './checks/settings.ts';
import { checkSpace } from './checks/space.ts';
import { checkSpeed } from './checks/speed.ts';
import { checkStalls } from './checks/stalls.ts';
import { checkVersions } from './checks/versions.ts';
import { ClusterView } from './cluster-view.ts';
import type { CommandWriter } from './command-writer.ts';
import {
  type Confirmation,
  type Finding,
  findingCodes,
  type Result,
  type Skipped,
  severities,
  step,
} from './finding.ts';
import { isFailure, type Observations, type Prefixes } from './observations.ts';

export interface Diagnosis {
  readonly status: 'healthy' | 'warning' | 'critical';
  readonly view: ClusterView;
  /** The worst finding is the first. */
  readonly findings: readonly Finding[];
  readonly confirmed: readonly Confirmation[];
  readonly skipped: readonly Skipped[];
  readonly prefixes: Prefixes | undefined;
}

type Check = (context: Context) => Result[];

const memberChecks: readonly Check[] = [
  checkQuorum,
  checkConnections,
  checkAddresses,
  checkLag,
  checkData,
  checkGaps,
  checkAuthRevisions,
  checkAuthOff,
  checkCredentials,
  checkOpenPorts,
  checkDivergentEntries,
  checkSettings,
  checkSpace,
  checkMemory,
  checkRefusals,
  checkFreeSpace,
  checkStalls,
  checkSpeed,
  checkEventLoops,
  checkDisks,
  checkDamage,
  checkVersions,
  checkMove,
];

export function diagnose(observations: Observations, command: CommandWriter): Diagnosis {
  const view = new ClusterView(observations.responders, observations.failed);
  const checks = [...(view.responders.length === 0 ? [unreachable] : memberChecks), checkHistories, checkCertificates];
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
    confirmed: results.filter((result) => 'subject' in result),
    skipped: results.filter((result) => 'check' in result),
    prefixes: isFailure(observations.prefixes) ? undefined : observations.prefixes,
  };
}

function unreachable(context: Context): Finding[] {
  const { failed } = context.view;
  const problems = failed.map(({ endpoint, problem }) => `${endpoint}: ${problem}`).join('; ');
  const silent = failed.filter(({ hangs }) => hangs).map(({ endpoint }) => endpoint);
  const waits = `A process accepts connections at ${listed(silent)}. A member that starts without a majority waits like that; its log tells.`;
  const hints = new Set(silent.length > 0 ? [waits] : failed.flatMap(({ hint }) => hint ?? []));
  // An endpoint that rejects the doctor, as for its certificate, is no sign of a lost majority.
  const mayBeLost =
    context.observations.directories.length > 0 || failed.every(({ isRejection }) => isRejection !== true);
  const { steps, ...source } = mayBeLost ? recovery(context) : { steps: [] };
  const first = mayBeLost || hints.size === 0 ? [step(startText)] : [];
  return [
    {
      code: 'cluster-unreachable',
      severity: 'critical',
      summary: `No endpoint can be examined (${problems}).`,
      members: [],
      steps: [...[...hints].map((text) => step(text)), ...first, ...steps],
      ...source,
    },
  ];
}
