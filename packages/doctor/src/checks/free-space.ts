import { humanBytes } from '@quorate/base';
import { idsOf } from '../cluster-view.ts';
import { type Finding, step } from '../finding.ts';
import { metricsOf, type Responder, statusOf } from '../observations.ts';
import type { Context } from './context.ts';

export const hasFullDisk = ({ now }: Responder): boolean =>
  metricsOf(now)?.isDiskFull === true || statusOf(now)?.isDiskFull === true;

const freeSpace = step('Enlarge the volume, or delete files of other programs. Do not delete the log or the database.');

/** Reports the members whose disks are full or nearly full. */
export function checkFreeSpace({ view }: Context): Finding[] {
  const findings: Finding[] = [];
  const withoutInodes = view.responders.filter(({ now }) => metricsOf(now)?.lacksInodes === true);
  for (const responder of withoutInodes) {
    findings.push({
      code: hasFullDisk(responder) ? 'disk-full' : 'disk-nearly-full',
      severity: hasFullDisk(responder) && withoutInodes.length >= view.responders.length / 2 ? 'critical' : 'warning',
      summary: `A volume of ${view.nameOf(responder.now.id)} has no free inodes, so the member cannot create a file.`,
      members: [responder.now.id],
      steps: [step('Delete small files of other programs. "df -i" shows the free inodes.')],
    });
  }
  const full = idsOf(view.responders.filter((one) => hasFullDisk(one) && !withoutInodes.includes(one)));
  if (full.length > 0) {
    findings.push({
      code: 'disk-full',
      severity: full.length < view.responders.length / 2 ? 'warning' : 'critical',
      summary: `The disk is full at ${view.namesOf(full)}. No write is lost, and a member continues by itself when it has room.`,
      members: full,
      steps: [freeSpace, step('If the database itself fills the volume, delete keys, compact and defragment.')],
    });
  }
  for (const { now } of view.responders.filter((one) => !hasFullDisk(one))) {
    for (const { directory, availableBytes, wantedBytes } of metricsOf(now)?.lowVolumes ?? []) {
      findings.push({
        code: 'disk-nearly-full',
        severity: 'warning',
        summary: `The ${directory} directory of ${view.nameOf(now.id)} has ${humanBytes(availableBytes)} of free space, and should have ${humanBytes(wantedBytes)}.`,
        members: [now.id],
        steps: [freeSpace],
      });
    }
  }
  return findings;
}
