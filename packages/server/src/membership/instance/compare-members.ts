import type { PeerClient } from '@quorate/rafthttp';
import { areCompatible, describeInstance } from '@quorate/storage';
import { listed } from '@quorate/text-formats';
import { type AskingMember, askInstance, dialSlackMs } from './ask-instance.ts';
import type { InstanceDeps } from './instance-monitor.ts';
import type { InstanceReport } from './instance-protocol.ts';

export interface ComparingMember extends AskingMember, Pick<InstanceDeps, 'revision' | 'lastEntry'> {
  readonly peerClient: Pick<PeerClient, 'instance' | 'members'>;
}

/** The facts that an operator needs before a recovery drops the data of any member. */
export interface Comparison {
  /** The URLs at which a member with data responds. */
  readonly respondingUrls: readonly string[];
  /** Has a sentence for this member, and for the member at each URL. */
  readonly evidence: string;
}

/** Asks the members at these peer URLs for their data, and compares it with the data of this member. */
export async function compareMembers(
  own: ComparingMember,
  urls: readonly string[],
  electionMs: number,
): Promise<Comparison> {
  const describe = async (url: string) => {
    const timeoutMs = electionMs + dialSlackMs;
    const report = await askInstance(own, url, timeoutMs, { catchesUp: true, samples: [] });
    if (report !== undefined) return `The member at ${url} ${describeReport(own, report)}.`;
    await own.peerClient.members(url, timeoutMs);
    return `The member at ${url} responds, but does not tell how new its data is.`;
  };
  const sentences = await Promise.all(urls.map((url) => describe(url).catch(() => undefined)));
  const silent = urls.filter((_, i) => sentences[i] === undefined);
  const { index, term } = own.lastEntry();
  const evidence = [
    `This member has revision ${own.revision()}, and its log ends with entry ${index} of term ${term}.`,
    ...sentences.filter((sentence) => sentence !== undefined),
    ...(silent.length > 0 ? [`No member responds at ${listed(silent)}, where the data may be newer.`] : []),
  ];
  return { respondingUrls: urls.filter((url) => !silent.includes(url)), evidence: evidence.join(' ') };
}

function describeReport(own: ComparingMember, report: InstanceReport): string {
  const { last, revision, instance, hasCaughtUp } = report;
  const facts = `has ${hasCaughtUp ? 'a majority and ' : ''}revision ${revision}`;
  // The positions in the logs of two histories do not tell which is newer.
  if (report.clusterId !== own.clusterId || !areCompatible(own.instance.current, instance))
    return `${facts} of another history (${describeInstance(instance)}), which may have writes that this member lacks`;
  // After a swap of addresses, this member responds at the listed URL of another.
  if (report.memberId === own.memberId) return 'has the id of this member, and may be this process';
  if (last === undefined) return facts;
  const { index, term } = own.lastEntry();
  const order = last.term - term || last.index - index;
  const age = order > 0 ? 'newer' : order < 0 ? 'older' : 'equally new';
  return `${facts}, and its log is ${age}: it ends with entry ${last.index} of term ${last.term}`;
}
