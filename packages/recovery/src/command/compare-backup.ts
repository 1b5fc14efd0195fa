import { latin1ToBytes, readUint64BE } from '@quorate/base';
import { Slice } from '@quorate/bbolt';
import { isAuthEnabledIn, isRestoreMarker, type MvccStore, memberIdText } from '@quorate/state-machine';
import { BucketId, type SnapshotFileDeps } from '@quorate/storage';
import { laterEntries, withLoadedDatabase } from '../healing/load-keys.ts';
import type { RebuildDeps } from '../healing/rebuild-database.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { BackupMoment, Comparison, Copy } from './findings.ts';

type CompareDeps = RebuildDeps & Pick<SnapshotFileDeps, 'sha256'>;

/** The last moment of a continuous backup, as a database. */
export interface ComparedBackup {
  readonly moment: BackupMoment;
  readonly path: string;
  /** Writes an earlier revision of the same timeline. Returns the path, or undefined if the backup lacks it. */
  writeRevision(revision: number): Promise<string | undefined>;
}

interface State {
  readonly revision: number;
  /** Within one history, this number grows with each change of the users, the roles or `auth enable`. */
  readonly users: number;
  /** Describes the keys at the last revision that the backup has too. It is undefined if that revision is compacted. */
  readonly digest: string | undefined;
}

const noKeys = '';

/**
 * Finds out whether the files of a member or the backup has all writes of the other. Ids can only show that the
 * histories differ. The proof of one history is that both have the same keys, with the same values, revisions and
 * leases, at the last revision that both have reached.
 */
export async function compareWithBackup(
  deps: CompareDeps,
  config: RepairConfig,
  copy: Copy,
  backup: ComparedBackup,
): Promise<Comparison> {
  const { ids, instance } = copy.contents;
  const { revision, clusterId, instanceId } = backup.moment;
  const doubt = (reason: string): Comparison => ({ kind: 'doubt', reason });
  if (ids === undefined || memberIdText(ids.clusterId) !== clusterId) return doubt('is of another cluster');
  if (instance.id !== undefined && instanceId !== undefined && instance.id !== instanceId)
    return doubt('has another instance id, so the cluster was wiped, restored or recovered in between');
  const { committed, newest } = await readMember(deps, config, copy, revision);
  const saved = await withLoadedDatabase(deps, config, backup.path, async ({ store }) => ({
    users: usersOf(store),
    digest: await digestAt(deps, store, Math.min(revision, newest.revision)),
  }));
  const hasSameInstance = instanceId !== undefined && instanceId === instance.id;
  const compareAt = async ({ digest, revision: own }: State, known?: string) => {
    const common = Math.min(revision, own);
    const other = digest === undefined ? undefined : (known ?? (await readEarlier(deps, config, backup, common)));
    if (other === undefined) return 'unknown';
    if (other !== digest) return 'different';
    return digest === noKeys && !hasSameInstance ? 'unknown' : 'equal';
  };
  const atNewest = await compareAt(newest, saved.digest);
  // The backup has only committed writes. So if the end of the log contradicts it, a later leader has dropped that end.
  const mayBeDropped = atNewest === 'different' && committed.revision < Math.min(revision, newest.revision);
  const proof = mayBeDropped ? await compareAt(committed) : atNewest;
  const common = Math.min(revision, (mayBeDropped ? committed : newest).revision);
  if (proof === 'different') return doubt(`has other keys at revision ${common}`);
  if (proof === 'unknown')
    return doubt(`cannot be compared at revision ${common}, which is compacted, not saved, or has no keys`);
  const own = mayBeDropped ? committed : newest;
  // An uncommitted change of the users may have the same number as another change that the cluster has committed.
  const hasUsers = committed.users >= saved.users || own.users > saved.users;
  if (own.revision >= revision && (hasUsers || (own.users === saved.users && own.revision > revision)))
    return { kind: 'member', revision: own.revision };
  if (own.revision > revision) return doubt('has older keys, but newer users or roles');
  if (own.users > saved.users && !backup.moment.hasChosenUsers)
    return doubt('has newer keys, but older users or roles');
  return { kind: 'backup', revision: own.revision, dropsEntries: mayBeDropped };
}

/** A member cannot know whether the end of its log is committed, so it has two states. */
function readMember(deps: CompareDeps, config: RepairConfig, { layout, contents }: Copy, savedRevision: number) {
  return withLoadedDatabase(deps, config, layout.database, async (replay) => {
    const { store } = replay;
    const entries = await laterEntries(deps, layout, store.backend.consistentIndex);
    // The only voter commits each entry of its log.
    const isAlone = contents.members.filter(({ isLearner }) => !isLearner).length === 1;
    const stateAfter = async (isCommitted: boolean, before?: State): Promise<State> => {
      for (const entry of entries)
        if ((isAlone || entry.index <= contents.committedIndex) === isCommitted) replay.apply(entry);
      const revision = store.currentRevision;
      const common = Math.min(revision, savedRevision);
      const digest =
        before !== undefined && before.revision >= common ? before.digest : await digestAt(deps, store, common);
      return { revision, users: usersOf(store), digest };
    };
    const committed = await stateAfter(true);
    return { committed, newest: await stateAfter(false, committed) };
  });
}

async function readEarlier(deps: CompareDeps, config: RepairConfig, backup: ComparedBackup, revision: number) {
  const read = (path: string) => withLoadedDatabase(deps, config, path, ({ store }) => digestAt(deps, store, revision));
  const digest = await read(backup.path);
  const path = digest === undefined ? await backup.writeRevision(revision) : undefined;
  return path === undefined ? digest : read(path);
}

/** Tells whether a database has later users and roles than another database of the same history. */
export async function hasNewerUsers(deps: CompareDeps, config: RepairConfig, path: string, other: string) {
  const read = (one: string) => withLoadedDatabase(deps, config, one, async ({ store }) => usersOf(store));
  return (await read(path)) > (await read(other));
}

const authRevisionKey = latin1ToBytes('authRevision');

/** Only `auth enable` leaves the auth revision unchanged. */
function usersOf({ backend }: MvccStore): number {
  const revision = backend.get(BucketId.auth, authRevisionKey);
  return 2 * (revision === undefined ? 1 : readUint64BE(revision, 0)) + Number(isAuthEnabledIn(backend));
}

/** Unlike etcd's hash, this digest leaves the history out, so it does not depend on compactions. */
async function digestAt({ clock, sha256 }: CompareDeps, store: MvccStore, revision: number) {
  if (revision < store.compactRevision) return undefined;
  const { index, fields, backend } = store;
  const [hash, slice] = [sha256(), new Slice(clock)];
  let hasKeys = false;
  for (let next: readonly [main: number, sub: number] | undefined = [0, 0]; next !== undefined; await slice.rest()) {
    const [fromMain, fromSub]: readonly [number, number] = next;
    next = undefined;
    backend.scanRevisions(fromMain, fromSub, revision + 1, (main, sub, isTombstone, record) => {
      if (isTombstone || isRestoreMarker(record)) return true;
      const { keyStart, keyEnd } = fields.read(record);
      const id = index.find(record, keyStart, keyEnd);
      if (id !== 0 && index.findAt(id, revision) && index.foundMain === main && index.foundSub === sub) {
        hash.update(record);
        hasKeys = true;
      }
      if (slice.spent()) next = [main, sub + 1];
      return next === undefined;
    });
  }
  return hasKeys ? hash.finish().join() : noKeys;
}
