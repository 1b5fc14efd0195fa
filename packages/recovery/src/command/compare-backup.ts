import { type History, likelyKinship, mayBeSameHistory, relateHistories } from '@quorate/api';
import { latin1ToBytes, readUint64BE } from '@quorate/base';
import { isAuthEnabledIn } from '@quorate/state-machine';
import { BucketId } from '@quorate/storage';
import { compareContents, type Records, recordsOfStore, withRecords } from '../directory/compare-contents.ts';
import { knownCommitIndex } from '../directory/read-contents.ts';
import { laterEntries, withLoadedDatabase } from '../healing/load-keys.ts';
import type { RebuildDeps } from '../healing/rebuild-database.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type Comparison, type Copy, historyOfCopy, historyOfSaved, type SavedState } from './findings.ts';

/** The last moment of a continuous backup, as a database. */
export interface ComparedBackup extends SavedState {
  /** Writes an earlier revision of the same timeline. Returns the path, or undefined if the backup lacks it. */
  writeRevision(revision: number): Promise<string | undefined>;
}

interface State {
  readonly revision: number;
  /** Within one history, this number grows with each change of the users, the roles or `auth enable`. */
  readonly users: number;
  /** Tells whether the state has the history of the backup. */
  readonly proof: 'same' | 'different' | 'unknown';
}

const doubt = (reason: string): Comparison => ({ kind: 'doubt', reason });

/** Finds out whether the files of a member or the backup has all writes of the other. */
export async function compareWithBackup(
  deps: RebuildDeps,
  config: RepairConfig,
  copy: Copy,
  backup: ComparedBackup,
): Promise<Comparison> {
  const { layout, contents } = copy;
  const histories = [historyOfCopy(copy), historyOfSaved(backup)] as const;
  if (contents.ids === undefined || histories[0].clusterId !== histories[1].clusterId)
    return doubt('is of another cluster');
  if (!mayBeSameHistory(...histories))
    return doubt('has another instance id, so the cluster was wiped, restored or recovered in between');
  return withRecords(deps, backup.copy.layout.database, (saved) =>
    withLoadedDatabase(deps, config, layout.database, async (replay) => {
      const entries = await laterEntries(deps, layout, replay.store.backend.consistentIndex);
      const commitIndex = knownCommitIndex(contents);
      const stateAfter = async (isCommitted: boolean, before?: State): Promise<State> => {
        for (const entry of entries) if (entry.index <= commitIndex === isCommitted) replay.apply(entry);
        const own = recordsOfStore(replay.store);
        const { revision } = own.history;
        const isKnown = before !== undefined && before.revision >= Math.min(revision, saved.history.revision);
        const proof = isKnown ? before.proof : await prove(deps, own, saved, backup, histories);
        return { revision, users: usersOf(own), proof };
      };
      const committed = await stateAfter(true);
      return chooseNewer(committed, await stateAfter(false, committed), backup, usersOf(saved));
    }),
  );
}

/** Common records are not enough here, because the copy that is not chosen may have the only other writes. */
async function prove(
  deps: RebuildDeps,
  own: Records,
  saved: Records,
  backup: ComparedBackup,
  histories: readonly [History, History],
): Promise<State['proof']> {
  const common = Math.min(own.history.revision, saved.history.revision);
  const compare = async (other: Records) => {
    const relation = relateHistories(...histories, await compareContents(deps.clock, own, other));
    if (relation.kind === 'diverged') return 'different';
    const isComplete = Math.max(own.compactRevision, other.compactRevision) <= common;
    return isComplete && likelyKinship(relation) === 'same' ? 'same' : 'unknown';
  };
  const earlier = saved.compactRevision > common ? await backup.writeRevision(common) : undefined;
  return earlier === undefined ? compare(saved) : withRecords(deps, earlier, compare);
}

function chooseNewer(committed: State, newest: State, { moment }: SavedState, savedUsers: number): Comparison {
  const { revision } = moment;
  // The backup has only committed writes. So if the end of the log contradicts it, a later leader has dropped that end.
  const dropsEntries = newest.proof === 'different' && committed.revision < Math.min(revision, newest.revision);
  const own = dropsEntries ? committed : newest;
  const common = Math.min(revision, own.revision);
  if (own.proof === 'different') return doubt(`has other keys at revision ${common}`);
  if (own.proof === 'unknown')
    return doubt(`cannot be compared at revision ${common}, which is compacted, not saved, or has no keys`);
  // An uncommitted change of the users may have the same number as another change that the cluster has committed.
  const hasUsers = committed.users >= savedUsers || own.users > savedUsers;
  if (own.revision >= revision && (hasUsers || (own.users === savedUsers && own.revision > revision)))
    return { kind: 'member', revision: own.revision };
  if (own.revision > revision) return doubt('has older keys, but newer users or roles');
  if (own.users > savedUsers && !moment.hasChosenUsers) return doubt('has newer keys, but older users or roles');
  return { kind: 'backup', revision: own.revision, dropsEntries };
}

/** Tells whether a database has later users and roles than another database of the same history. */
export async function hasNewerUsers(deps: RebuildDeps, path: string, other: string): Promise<boolean> {
  const read = (one: string) => withRecords(deps, one, async (records) => usersOf(records));
  return (await read(path)) > (await read(other));
}

const authRevisionKey = latin1ToBytes('authRevision');

/** Only `auth enable` leaves the auth revision unchanged. */
function usersOf({ reader }: Records): number {
  const revision = reader.get(BucketId.auth, authRevisionKey);
  return 2 * (revision === undefined ? 1 : readUint64BE(revision, 0)) + Number(isAuthEnabledIn(reader));
}
