import { type etcdserverpb, mvccpb, services, type v3electionpb } from '@quorate/api';
import { equalBytes, latin1FromBytes } from '@quorate/base';
import type { CallRecord } from '../history/history.ts';
import type { Keys } from '../model/state.ts';
import { type CallCheck, type CallRule, callRule } from './call-rule.ts';
import { areEqual, formatBytes } from './difference.ts';
import type { Timeline } from './timeline.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;

interface WithHeader {
  readonly header?: etcdserverpb.ResponseHeader | undefined;
}

/** Returns the oldest key of a queue. It belongs to the owner of the lock, or to the leader of the election. */
function firstOf(keys: Keys | undefined, name: Uint8Array): mvccpb.KeyValue | undefined {
  const prefix = latin1FromBytes(name);
  return keys?.values(`${prefix}/`, `${prefix}0`).sort((a, b) => a.createRevision - b.createRevision)[0];
}

function isSame(a: mvccpb.KeyValue | undefined, b: mvccpb.KeyValue | undefined): boolean {
  return a !== undefined && b !== undefined && areEqual(a, b);
}

/** Returns the key of a candidacy while that candidacy lasts. */
function candidateOf(keys: Keys, leader: v3electionpb.LeaderKey | undefined): mvccpb.KeyValue | undefined {
  const found = leader && keys.get(latin1FromBytes(leader.key));
  return found?.createRevision === leader?.rev ? found : undefined;
}

function nameOf(keyValue: mvccpb.KeyValue | undefined): string {
  return keyValue === undefined ? 'no key' : `${formatBytes(keyValue.key)}@${keyValue.modRevision}`;
}

/** Checks that the first response has a revision from the time of the call, and then checks the keys there. */
function atHeader(
  call: CallRecord<unknown, WithHeader>,
  timeline: Timeline,
  check: (keys: Keys, revision: number) => string | undefined,
): string | undefined {
  const [response] = call.responses;
  if (response === undefined) return undefined;
  const revision = response.header?.revision ?? 0;
  const found = timeline.during(call).find(({ store }) => store.revision === revision);
  if (found === undefined) return `returned revision ${revision}, which was not the newest one during the call`;
  const problem = check(found.store.keys, revision);
  return problem && `returned revision ${revision}, ${problem}`;
}

/** Checks that a call fails with this error only if the keys justify the error at some time of the call. */
function checkError(
  call: CallRecord,
  timeline: Timeline,
  error: string,
  isJustified: (keys: Keys) => boolean,
): string | undefined {
  if (call.error !== error || timeline.during(call).some(({ store }) => isJustified(store.keys))) return undefined;
  return `failed with "${error}" without a cause`;
}

const checkCampaign: CallCheck<v3electionpb.CampaignRequest, v3electionpb.CampaignResponse> = (call, timeline) => {
  const { name, lease, value } = call.request;
  const [response] = call.responses;
  if (response === undefined) return undefined;
  const { leader } = response;
  if (leader?.lease !== lease || !equalBytes(leader.name, name)) return 'returned another lease or name';
  // The header has the revision at which the key was added, so the key may have become first later.
  const hasLed = timeline.during(call).some(({ store: { keys } }) => {
    const own = candidateOf(keys, leader);
    return own?.lease === lease && equalBytes(own.value, value) && isSame(own, firstOf(keys, name));
  });
  return hasLed ? undefined : `returned the candidacy of revision ${leader.rev}, which did not lead with its value`;
};

const checkProclaim: CallCheck<v3electionpb.ProclaimRequest, v3electionpb.ProclaimResponse> = (call, timeline) => {
  const { leader, value } = call.request;
  return (
    checkError(call, timeline, 'election: not leader', (keys) => candidateOf(keys, leader) === undefined) ??
    atHeader(call, timeline, (keys, revision) => {
      const own = candidateOf(keys, leader);
      const isWritten = own?.modRevision === revision && own.lease === leader?.lease && equalBytes(own.value, value);
      return isWritten ? undefined : `which does not write the value to the candidacy of revision ${leader?.rev}`;
    })
  );
};

const checkResign: CallCheck<v3electionpb.ResignRequest, v3electionpb.ResignResponse> = (call, timeline) =>
  atHeader(call, timeline, (keys, revision) => {
    const { leader } = call.request;
    if (leader === undefined || candidateOf(keys, leader) !== undefined) return 'at which the candidacy still exists';
    // Only this client has the lease, and a member removes no key of a successful Campaign.
    const change = timeline.replay.changeAt(revision);
    const deletesLater = change?.applied.events.some(
      ({ type, prevKv }) =>
        type === mvccpb.EventType.DELETE &&
        prevKv !== undefined &&
        equalBytes(prevKv.key, leader.key) &&
        prevKv.createRevision > leader.rev,
    );
    return deletesLater && change?.request.method === 'txn' ? 'which deletes a later candidacy' : undefined;
  });

/** The stream begins with the current leader. It has all later values of each leader that it reports, in order. */
const checkObserve: CallCheck<v3electionpb.LeaderRequest, v3electionpb.LeaderResponse> = (call, timeline) => {
  const { model } = timeline.replay;
  const firstAt = (revision: number) => firstOf(model.keysAt(revision), call.request.name);
  let previous: mvccpb.KeyValue | undefined;
  for (const { header, kv } of call.responses) {
    const revision = header?.revision ?? 0;
    if (revision < timeline.before(call).store.revision) return `reported the stale revision ${revision}`;
    // The header of a new value may be ahead of that value.
    if (kv === undefined || !(isSame(kv, firstAt(revision)) || isSame(kv, firstAt(kv.modRevision))))
      return `reported ${nameOf(kv)} at revision ${revision}, but the leader is ${nameOf(firstAt(revision))}`;
    if (previous !== undefined) {
      let changedAt = previous.modRevision + 1;
      const key = latin1FromBytes(previous.key);
      while (isSame(previous, model.keysAt(changedAt)?.get(key))) changedAt++;
      const next = model.keysAt(changedAt)?.get(key);
      const isInOrder = next === undefined ? kv.createRevision > previous.createRevision : isSame(kv, next);
      if (!isInOrder) return `reported ${nameOf(kv)} after ${nameOf(previous)}`;
    }
    previous = kv;
  }
  return undefined;
};

/** Checks the calls of locks and elections against the queues of keys in the model. */
export const concurrencyRules: readonly CallRule[] = [
  callRule(Lock, (call, timeline) =>
    atHeader(call, timeline, (keys) => {
      const first = firstOf(keys, call.request.name);
      const isOwner =
        first?.lease === call.request.lease && call.responses.every(({ key }) => equalBytes(key, first.key));
      return isOwner ? undefined : `at which ${nameOf(first)} owns the lock`;
    }),
  ),
  callRule(Unlock, (call, timeline) =>
    atHeader(call, timeline, (keys) =>
      keys.has(latin1FromBytes(call.request.key)) ? 'at which the key still exists' : undefined,
    ),
  ),
  callRule(Campaign, checkCampaign),
  callRule(Proclaim, checkProclaim),
  callRule(Resign, checkResign),
  callRule(Leader, (call, timeline) => {
    const { name } = call.request;
    return (
      checkError(call, timeline, 'election: no leader', (keys) => firstOf(keys, name) === undefined) ??
      atHeader(call, timeline, (keys) => {
        const first = firstOf(keys, name);
        return isSame(call.responses[0]?.kv, first) ? undefined : `at which the leader is ${nameOf(first)}`;
      })
    );
  }),
  callRule(Observe, checkObserve),
];
