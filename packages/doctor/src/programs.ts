import type { LoadMember } from '@quorate/api';
import { listed, printable } from '@quorate/text-formats';
import { programOf } from './cluster-view.ts';
import { groupsOf } from './finding.ts';
import { metricsOf, type Responder } from './observations.ts';

/** Returns the release of Quorate, or undefined for etcd. */
export const quorateReleaseOf = ({ now }: Responder): string | undefined => metricsOf(now)?.release;

/** Returns a text such as `Quorate 0.1.0` or `etcd 3.6.5`, or undefined if the program is unknown. */
export function programText(responder: Responder): string | undefined {
  const program = programOf(responder);
  if (program === undefined) return undefined;
  return program === 'etcd' ? etcdText(responder.now.version) : quorateText(quorateReleaseOf(responder));
}

/** Does the same for a member in the report of the load. */
export function reportedProgramText(member: LoadMember): string | undefined {
  if (member.state === 'reporting') return quorateText(member.load.release);
  return member.state === 'unsupported' && member.etcdRelease !== undefined ? etcdText(member.etcdRelease) : undefined;
}

export const quorateText = (release = ''): string => printable(`Quorate ${release}`.trim());
export const etcdText = (release: string): string => printable(`etcd ${release}`.trim());

/** Returns a sentence such as `m1 and m2 run Quorate 0.1.0; m3 runs etcd 3.6.5.` */
export function programsSentence(members: readonly { readonly name: string; readonly program: string }[]): string {
  const parts = groupsOf(members, ({ program }) => program).map(
    (group) =>
      `${listed(group.map(({ name }) => name).sort())} ${group.length === 1 ? 'runs' : 'run'} ${group[0].program}`,
  );
  return `${parts.join('; ')}.`;
}
