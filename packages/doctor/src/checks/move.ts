import { compareVersions } from '@quorate/api';
import { idsOf } from '../cluster-view.ts';
import { type Finding, type Result, step } from '../finding.ts';
import { isFailure, metricsOf, statusOf } from '../observations.ts';
import { checkAccess } from './access.ts';
import type { Context } from './context.ts';
import { checkReleases } from './releases.ts';
import { replaceStep } from './replacement.ts';
import { checkV2Keys } from './v2-keys.ts';

/** Checks a move from etcd to Quorate. A cluster of one program gets these checks only on request. */
export function checkMove(context: Context): Result[] {
  if (context.observations.isMoveRequested !== true && !context.view.isMixed) return [];
  return [checkReleases, checkAlarms, checkLearners, checkV2Keys, checkAccess, checkPermissions].flatMap(
    (check): Result[] => check(context),
  );
}

function checkAlarms({ view, command }: Context): Finding[] {
  // Only some releases store an alarm of an unknown type, so the lists of the members may differ.
  const alarmed = view.responders.filter(({ now }) => (statusOf(now)?.alarms.length ?? 0) > 0);
  if (alarmed.length === 0 || view.etcdResponders.length === 0) return [];
  const names = [...new Set(alarmed.flatMap(({ now }) => statusOf(now)?.alarms.map(({ name }) => name) ?? []))];
  const known: string[] = names.filter((name) => name === 'NOSPACE' || name === 'CORRUPT');
  // "alarm disarm" ends the alarms that its endpoint lists.
  const voters = alarmed.filter(({ now }) => !now.isLearner);
  const source = voters.find((one) => view.etcdResponders.includes(one)) ?? voters[0];
  const disarm = command(source === undefined ? view.endpointsWithout() : [source.endpoint], 'alarm disarm');
  const shown = names.map((name) => (known.includes(name) ? name : `the unknown type ${name}`));
  return [
    {
      code: 'alarm-during-move',
      severity: 'warning',
      summary: `An alarm is active (${shown.join(', ')}). The releases of etcd and Quorate do not all treat alarms alike.`,
      members: [],
      steps: [
        known.length > 0
          ? step(`Follow the steps of alarm-${known[0]?.toLowerCase()} before you replace a member.`)
          : step('End the alarm before you replace a member:', disarm),
      ],
    },
  ];
}

/** The metric of an etcd member follows Raft, and its status follows the member list. */
function checkLearners(context: Context): Finding[] {
  const { view } = context;
  const hidden = view.etcdResponders.filter(({ now, before }) =>
    [now, before].every((reading) => reading?.isLearner === false && metricsOf(reading)?.isRaftLearner === true),
  );
  return idsOf(hidden).map((id) => ({
    code: 'learner-listed-as-voter',
    severity: 'warning',
    summary: `${view.nameOf(id)} is listed as a voter, but it is a learner and does not vote. Old releases of etcd list a learner like that after "member update". The cluster may lose its majority while you replace another member.`,
    members: [id],
    steps: [replaceStep(context, `The cluster refuses to promote ${view.nameOf(id)}, so replace it.`, id, [id])],
  }));
}

/** Only the clients know which requests they send, so the finding is a note. */
function checkPermissions({ view, observations: { stored } }: Context): Finding[] {
  const old = view.etcdResponders.filter(({ now }) => compareVersions(now.version, '3.7.0') < 0);
  if (old.length === 0 || stored === undefined || isFailure(stored.access)) return [];
  if (!stored.access.users.some((user) => user !== 'root')) return [];
  const details = [
    'compact, and raising or ending an alarm: the role root',
    'granting a lease, member list, endpoint status and alarm list: a user',
    'renewing or revoking a lease, and a put with a lease: write permission for all keys of the lease',
    'listing leases, or the keys of a lease: read permission for these keys',
    'a nested transaction: the permissions for all its operations',
  ];
  return [
    {
      code: 'stricter-permissions',
      severity: 'note',
      summary: `With authentication, Quorate checks permissions as etcd 3.7 does. The release of ${view.namesOf(idsOf(old))} may allow more.`,
      members: idsOf(old),
      steps: [{ ...step('Make sure that your clients have what these requests need:'), details }],
    },
  ];
}
