import type { MemberInfo } from '@quorate/api';
import { memberAt } from '@quorate/recovery';
import { isStarted, memberIdText } from '@quorate/state-machine';
import type { ChangeRequest } from '../protocol.ts';

/** What a leader knows after it has confirmed its majority. */
export interface LeaderView {
  readonly members: readonly MemberInfo[];
  readonly learnersMax: number;
  /** The id in the request was removed. */
  readonly isRemoved: boolean;
  /** The process at the peer URLs of an admit request has asked for this id, so no member runs there. */
  readonly isSenderAtUrls: boolean;
  /** These learners run, and only an operator promotes them. */
  readonly permanentIds: readonly bigint[];
}

export type ChangeDecision =
  | { readonly kind: 'done' | 'add' | 'promote' }
  | { readonly kind: 'remove'; readonly id: bigint }
  | { readonly kind: 'later' | 'keep-id'; readonly reason: string };

const later = (reason: string): ChangeDecision => ({ kind: 'later', reason });
const nameOf = ({ id, peerUrls }: MemberInfo): string => `${memberIdText(id)} at ${peerUrls}`;

/**
 * Returns the next step for a request. A request removes only the former self of its sender.
 */
export function decideChange(view: LeaderView, request: ChangeRequest): ChangeDecision {
  const { members } = view;
  const present = members.find(({ id }) => id === request.id);
  if (view.isRemoved) return later(`the id ${memberIdText(request.id)} was removed`);
  if (request.kind === 'promote') {
    if (present === undefined || !isStarted(present)) return later('the learner has not started');
    return { kind: present.isLearner ? 'promote' : 'done' };
  }
  if (present !== undefined) return { kind: 'done' };
  if (!view.isSenderAtUrls) return later(`the leader does not reach this process at ${request.peerUrls}`);
  const former = memberAt(members, request.peerUrls);
  if (former !== undefined && former.id !== request.replaces) return later(`${nameOf(former)} has these peer URLs`);
  const others = members.filter((member) => member !== former);
  const namesake = others.find(({ name }) => name === request.name && name !== 'default');
  if (namesake !== undefined) return later(`${nameOf(namesake)} has this name; remove it if it is gone for good`);
  const learners = others.filter(({ isLearner }) => isLearner);
  const blocking = learners.length >= view.learnersMax ? learners : learners.filter((learner) => !isStarted(learner));
  if (blocking.length > 0 || view.learnersMax < 1) {
    const reason = `members join one at a time, within --max-learners; learners now: ${blocking.map(nameOf).join(', ')}`;
    const isLasting = blocking.every(({ id }) => view.permanentIds.includes(id));
    return { kind: former !== undefined && isLasting ? 'keep-id' : 'later', reason };
  }
  return former === undefined ? { kind: 'add' } : { kind: 'remove', id: former.id };
}
