import { shellWord } from './shell-word.ts';

/** Returns the arguments of `quorate ctl` that change the peer URLs of a member, or a placeholder for unknown URLs. */
export function memberUpdateWords(id: bigint, peerUrls: readonly string[] | undefined): string {
  const urls = peerUrls === undefined ? '<its peer URLs>' : shellWord(peerUrls.join());
  return `member update ${id.toString(16)} --peer-urls=${urls}`;
}

/** Returns a sentence with a leading space if these new peer URLs need new certificates. */
export const movedCertificateAdvice = (peerUrls: readonly string[] = []): string =>
  peerUrls.some((url) => url.startsWith('https:'))
    ? ' The certificates of the member must be valid for the new host, or the other members reject it.'
    : '';

/** Returns the advice for a member that advertises other peer URLs than the member list has. */
export const movedMemberAdvice = (id: bigint, advertisedUrls: readonly string[]): string =>
  `If the advertised URLs are right, run \`quorate ctl ${memberUpdateWords(id, advertisedUrls)}\`.${movedCertificateAdvice(advertisedUrls)}`;
