import {
  areSameUrls,
  holdersOf,
  isLoopbackUrl,
  memberUpdateWords,
  movedCertificateAdvice,
} from '@quorate/text-formats';
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import { type Finding, type Step, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

/** Returns the peer URLs in the flags of a member. etcd does not show them. */
export function advertisedUrlsOf(view: ClusterView, id: bigint): readonly string[] | undefined {
  const responder = view.responderOf(id);
  return responder && metricsOf(responder.now)?.probes?.advertisedUrls;
}

/** A socket has no other machine either. */
const isLocal = (url: string): boolean => isLoopbackUrl(url) || url.startsWith('unix');

/** Reports listed peer URLs that work today, but are not the ones that the members should have. */
export function checkAddresses(context: Context): Finding[] {
  const { view, observations } = context;
  const allUrls = view.members.flatMap(({ id, peerUrls }) => [...peerUrls, ...(advertisedUrlsOf(view, id) ?? [])]);
  const spansMachines = !allUrls.every(isLocal);
  return view.members.flatMap((member): Finding[] => {
    const { id, peerUrls } = member;
    // The check of the connections reports a member that its peers do not reach.
    if (observations.connections.failing.some(({ to }) => to === id)) return [];
    const [name, advertised] = [view.nameOf(id), advertisedUrlsOf(view, id)];
    const differs = advertised !== undefined && !areSameUrls(advertised, peerUrls);
    const flags = differs ? `, but advertises ${advertised.join(', ')}` : '';
    const summary = `${name} is listed with ${peerUrls.join(', ')}${flags}.`;
    if (spansMachines && peerUrls.every(isLoopbackUrl)) {
      const steps = correctionSteps(context, member, advertised?.every(isLocal) === false ? advertised : undefined);
      const loopback = `${summary} Members on other machines cannot reach the listed address.`;
      return [{ code: 'peer-url-loopback', severity: 'warning', summary: loopback, members: [id], steps }];
    }
    if (!differs) return [];
    const steps = [
      step('If the listed URLs are right, put them into its --initial-advertise-peer-urls.'),
      ...(spansMachines && advertised.every(isLocal) ? [] : correctionSteps(context, member, advertised)),
    ];
    return [{ code: 'peer-url-differs', severity: 'note', summary, members: [id], steps }];
  });
}

/** Returns the step that lists a member with these URLs, or with URLs that the operator fills in. */
export function correctionSteps(
  { view, command }: Context,
  { id, peerUrls }: ViewedMember,
  urls: readonly string[] | undefined,
): Step[] {
  const name = view.nameOf(id);
  // The member list cannot change without a leader, and rejects the URLs of another member.
  if (view.isDown) return [step(`If ${name} listens elsewhere, make it reachable at ${peerUrls.join(', ')} again.`)];
  if (holdersOf(urls ?? [], id, view.members).length > 0) return [];
  const condition =
    urls === undefined
      ? `If ${name} has other peer URLs`
      : `${name} advertises ${urls.join(',')}.${movedCertificateAdvice(urls)} If that address is right`;
  return [
    step(`${condition}, correct the member list:`, command(view.endpointsWithout(id), memberUpdateWords(id, urls))),
  ];
}
