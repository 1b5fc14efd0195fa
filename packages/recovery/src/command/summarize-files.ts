import { isStarted, memberIdText } from '@quorate/state-machine';
import { revisionOf } from '../directory/read-contents.ts';
import { type Copy, damageOf, ownerOf } from './findings.ts';

/** Describes the files of a stopped member, so that a program can compare several members. */
export interface FilesSummary {
  /** `outdated` files are readable, but lack entries that the member has acknowledged. */
  readonly state: 'empty' | 'usable' | 'outdated' | 'unusable';
  /** The name of the member whose files these are. */
  readonly owner?: string | undefined;
  readonly clusterId?: string | undefined;
  readonly instanceId?: string | undefined;
  readonly voters: readonly string[];
  readonly revision: number;
  /** The number of keys at that revision. */
  readonly keys: number;
  /** The last entry of the log. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
}

export function summarizeFiles(copy: Copy): FilesSummary {
  const { ids, instance, members, last, newest, database } = copy.contents;
  const owner = ownerOf(copy);
  return {
    state: stateOf(copy),
    owner: owner !== undefined && isStarted(owner) ? owner.name : undefined,
    clusterId: ids && memberIdText(ids.clusterId),
    instanceId: instance.id,
    voters: members.filter(({ isLearner }) => !isLearner).map(({ name }) => name),
    revision: revisionOf(copy.contents) ?? 0,
    keys: newest?.count ?? database?.liveKeys ?? 0,
    last: last && { index: last.index, term: last.term },
  };
}

function stateOf(copy: Copy): FilesSummary['state'] {
  const { state, contents } = copy;
  if (state.kind === 'empty') return 'empty';
  if (state.kind === 'incomplete' || damageOf(copy) !== undefined) return 'unusable';
  return contents.mayLackEntries ? 'outdated' : 'usable';
}
