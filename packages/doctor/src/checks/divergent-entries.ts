import { type DifferenceId, knownDifferences } from '@quorate/api';
import { shownName } from '@quorate/text-formats';
import { idsOf } from '../cluster-view.ts';
import { counted, type Finding, type Step, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import { compareAuthRevisions } from './auth-revisions.ts';
import type { Context } from './context.ts';
import { differenceOf } from './data.ts';
import { hasComparedAllKeys } from './keys.ts';

const passwordText = 'Set the password of each affected user again, through a Quorate member.';
const learnerText = 'Compare the output of "member list" at each member. Replace a member that is listed differently.';

/** These differences can change something that neither the keys nor the auth revision show. */
const otherChecks: Partial<Record<DifferenceId, string>> = {
  'hashed-password': passwordText,
  'empty-password': passwordText,
  'missing-options': passwordText,
  'permission-order': 'Revoke the affected permission of the role, and grant it again.',
  'root-lease-revision': 'Compare the output of "lease list" at each member.',
  'snapshot-permissions': 'Restart the etcd member that has received the snapshot, so that it reads the permissions.',
  'auth-replay':
    'Upgrade etcd 3.4 to a patch that shows its auth revision. Until then, a member may drop the writes of another member.',
  'two-alarms': 'End all alarms, and then restart each etcd member.',
  'alarm-without-type': 'Run "alarm disarm" at an etcd member.',
  'learner-update': learnerText,
  'one-learner': learnerText,
  'v2-keys':
    'Only the etcd members have the keys of the v2 API. Copy these keys before you replace the last etcd member.',
};

/** A newer member may report a difference that this program does not know. */
const isKnown = (id: string): id is DifferenceId => Object.hasOwn(knownDifferences, id);

function explanation(id: string): string {
  if (!isKnown(id)) return 'this version of the doctor does not know the difference';
  const { behaviour, fixedIn } = knownDifferences[id];
  return `an affected etcd member ${behaviour} (${fixedIn.length === 0 ? 'no release has a fix' : `fixed in ${fixedIn.join(', ')}`})`;
}

export function checkDivergentEntries(context: Context): Finding[] {
  const { view } = context;
  const reporters = view.responders.filter(({ now }) => (metricsOf(now)?.divergentEntries?.size ?? 0) > 0);
  if (reporters.length === 0) return [];
  // Each Quorate member counts the same entries.
  const counts = new Map<string, number>();
  for (const [id, count] of reporters.flatMap(({ now }) => [...(metricsOf(now)?.divergentEntries ?? [])]))
    counts.set(id, Math.max(count, counts.get(id) ?? 0));
  const members = idsOf(reporters);
  const log = {
    ...step(
      `Search the log of ${view.namesOf(members)} for "applied an entry that another member applies differently". Each such line names the keys and the etcd members:`,
    ),
    details: [...counts].map(([id, count]) => `${shownName(id)}, ${counted(count, 'time')}: ${explanation(id)}`),
  };
  const texts = [...counts.keys()].flatMap((id) =>
    isKnown(id) ? (otherChecks[id] ?? []) : 'Run the doctor of the release that the members have.',
  );
  const others = [...new Set(texts)].map((text) => step(text));
  const { severity, result, next } = verdict(context, others.length > 0);
  return [
    {
      code: 'divergent-entries',
      severity,
      summary: `${view.namesOf(members)} applied entries that an etcd member may have applied differently. ${result}`,
      members,
      steps: [
        log,
        ...others,
        next,
        step('A member reports these entries until it restarts. A restart repairs no data.'),
      ],
    },
  ];
}

function verdict(
  context: Context,
  needsOtherChecks: boolean,
): { severity: Finding['severity']; result: string; next: Step } {
  const { view, command } = context;
  const auth = compareAuthRevisions(context);
  if (differenceOf(context) !== undefined || auth.groups.length > 1) {
    const next = step(
      'Replace no member and delete no data directory yet. Follow the steps of the finding about the mismatch.',
    );
    return { severity: 'critical', result: 'The members do differ.', next };
  }
  if (!hasComparedAllKeys(context) || auth.groups.length === 0 || auth.failures.length > 0) {
    const text =
      'Replace no member yet. Compare the members while all of them run. With authentication, use a user with the role root:';
    const next = step(text, command(view.endpointsWithout(), 'doctor --move', { isSlow: true }));
    return { severity: 'warning', result: 'The members were not compared completely.', next };
  }
  const text =
    'The keys need no repair now. A later write may have hidden a difference, and a removed member was not compared. Complete the move, so that no such entries follow.';
  return {
    severity: needsOtherChecks ? 'warning' : 'note',
    result: 'All members have the same keys and the same auth revision.',
    next: step(text),
  };
}
