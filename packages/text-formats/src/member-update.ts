import { isLoopbackUrl } from './compare-urls.ts';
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

interface ListedMember {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}

/** Returns a peer URL that leads nowhere and needs no lookup. A member has it while it frees its URLs for another. */
export const placeholderUrl = (id: bigint): string => `unix://moved-${id.toString(16)}:0`;

/** Returns the other members that are listed with one of these URLs. They make an update to these URLs fail. */
export const holdersOf = <Member extends ListedMember>(
  urls: readonly string[],
  id: bigint,
  members: readonly Member[],
): Member[] => members.filter((other) => other.id !== id && other.peerUrls.some((url) => urls.includes(url)));

/** Returns the advice for a member that advertises other peer URLs than the member list has. */
export function movedMemberAdvice(id: bigint, urls: readonly string[], members: readonly ListedMember[]): string {
  if (urls.every(isLoopbackUrl) && !members.every(({ peerUrls }) => peerUrls.every(isLoopbackUrl)))
    return 'The advertised URLs work only on this machine. Set --initial-advertise-peer-urls to the address at which other machines reach this member.';
  const command = (member: bigint, peerUrls: readonly string[]) =>
    `\`quorate ctl ${memberUpdateWords(member, peerUrls)}\``;
  const holders = holdersOf(urls, id, members);
  const commands = [...holders.map((other) => command(other.id, [placeholderUrl(other.id)])), command(id, urls)];
  const sentences = [`If the advertised URLs are right, run ${commands.join(', and then ')}.`];
  const formerUrls = members.find((member) => member.id === id)?.peerUrls ?? [];
  for (const other of holders) {
    const swap = `If it has swapped its address with this member, finish with ${command(other.id, formerUrls)}.`;
    sentences.push(`The member ${other.id.toString(16)} is listed with these URLs, and needs new ones.`);
    if (!formerUrls.includes(placeholderUrl(id))) sentences.push(swap);
  }
  return `${sentences.join(' ')}${movedCertificateAdvice(urls)}`;
}
