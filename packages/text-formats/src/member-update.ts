import { shellWord } from './shell-word.ts';

/** Returns the arguments of `quorate ctl` that change the peer URLs of a member, or a placeholder for unknown URLs. */
export function memberUpdateWords(id: bigint, peerUrls: readonly string[] | undefined): string {
  const urls = peerUrls === undefined ? '<its peer URLs>' : shellWord(peerUrls.join());
  return `member update ${id.toString(16)} --peer-urls=${urls}`;
}

/** Returns the advice for a member that advertises other peer URLs than the member list has. */
export const movedMemberAdvice = (id: bigint, advertisedUrls: readonly string[]): string =>
  `If the advertised URLs are right, run \`quorate ctl ${memberUpdateWords(id, advertisedUrls)}\`.`;
