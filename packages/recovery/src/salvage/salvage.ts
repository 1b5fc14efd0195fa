import { CleanupStack, CodedError, noMetrics, SequentialWriter, silentLogger } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import { type Backend, BucketId, type DataDirectoryLayout, touchDirectory } from '@quorate/storage';
import { counted } from '@quorate/text-formats';
import { sizeOf } from '../directory/check-space.ts';
import { salvageReportPath } from '../directory/file-names.ts';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import { LogReplay } from '../healing/log-replay.ts';
import type { RebuildDeps } from '../healing/rebuild-database.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type BuiltState, buildState } from './build-state.ts';
import type { Checkpoint } from './checkpoints.ts';
import { describeSalvage, type SalvageFacts } from './describe-salvage.ts';
import { hasEarlierUsers } from './earlier-users.ts';
import { findRewind } from './find-rewind.ts';
import { readEvidence, removeAlarms, reportLine, settleKeys } from './finish-state.ts';
import { History } from './history.ts';
import { valueIn } from './plain-buckets.ts';
import { readSources, type SalvageInput, type SourceDeps, type Sources } from './read-sources.ts';
import type { Route } from './route.ts';
import { EntryChain } from './salvaged-log.ts';
import { secureAuth } from './secure-auth.ts';

export type SalvageDeps = RebuildDeps;
type Deps = SalvageDeps & SourceDeps;

/** A database that a salvage has written, and that no member uses yet. */
export interface SalvageResult {
  readonly layout: DataDirectoryLayout;
  readonly databaseBytes: number;
  /** The sentences that say what is lost or uncertain. */
  readonly losses: readonly string[];
  /** It is false if all keys, leases and users are proven to be as they were. */
  readonly losesWrites: boolean;
  readonly keys: number;
  readonly lastRecordRevision: number;
  /** The highest revision that the damaged files show. */
  readonly highestRevision: number;
  readonly facts: SalvageFacts;
  /** The id of the member whose log was read first. */
  readonly memberId: bigint | undefined;
  /** Lost or unapplied data is known to have changed the members, or the list is damaged. */
  readonly areMembersUncertain: boolean;
}

/**
 * Writes the newest state that the inputs allow as the database of `staged`, and a report beside it. It changes no
 * input. docs/spec/salvage.md has the rules.
 * @throws CodedError salvage/other-history, and errors of the disk
 */
export async function salvage(
  given: SalvageDeps,
  config: RepairConfig,
  inputs: readonly SalvageInput[],
  staged: DataDirectoryLayout,
): Promise<SalvageResult> {
  const disk = new TolerantDisk(given.disk);
  const deps: Deps = { ...given, disk, logger: silentLogger };
  const opened = new CleanupStack();
  try {
    const read = await readSources(deps, inputs, opened);
    const unreadable = [...disk.failures].map(
      ([path, { size }]) => `The device cannot read ${counted(size, 'block')} of ${path}.`,
    );
    const sources = { ...read, notes: [...unreadable, ...read.notes] };
    await touchDirectory(given.disk, staged.snap);
    let failure: unknown;
    for await (const route of routesOf(deps, sources)) {
      try {
        return await follow({ ...deps, writes: given.disk }, config, sources, route, staged);
      } catch (error) {
        // Records without checksums can make a replay fail in any way.
        if (error instanceof CodedError && /^(disk|io|backend)\//.test(error.code)) throw error;
        failure = error;
      }
    }
    throw failure;
  } finally {
    await opened.close();
  }
}

/** Yields the routes in the order in which they are tried. The last one uses no log. */
async function* routesOf(deps: Deps, sources: Sources): AsyncGenerator<Route> {
  const { logs } = sources;
  const usable = sources.checkpoints.filter(({ source }) => source.limit === undefined);
  const histories = new Map<Checkpoint | undefined, History>();
  const historyOf = (base?: Checkpoint) =>
    histories.get(base) ?? (histories.set(base, new History(base, sources)).get(base) as History);
  const reachOf = ({ index }: Checkpoint) => (index === undefined ? -1 : new EntryChain(logs, index).lastIndex);
  const emptyReach = logs.some(({ beginsEmpty }) => beginsEmpty) ? new EntryChain(logs, 0).lastIndex : -2;
  const reach = Math.max(emptyReach, ...usable.map(reachOf));
  const best = usable.filter((one) => reachOf(one) === reach).sort((a, b) => (b.index ?? 0) - (a.index ?? 0));
  const routeOf = (checkpoint: Checkpoint): Route => {
    const { revision = -1, index } = checkpoint;
    // Another database may have the records of an earlier compaction without a gap.
    const bases = [checkpoint, ...usable].filter(({ scheduled }) => scheduled <= revision);
    const base = bases.find((one) => historyOf(one).gaps(0, revision).length === 0);
    return { checkpoint, index, history: historyOf(base ?? checkpoint) };
  };
  const isWhole = ({ checkpoint, history }: Route) =>
    checkpoint?.revision !== undefined &&
    checkpoint.damagedBuckets.size === 0 &&
    history.gaps(0, checkpoint.revision).length === 0;
  const routes = best.map(routeOf);
  for (const route of routes.filter((one) => one.checkpoint?.isVerified === true && isWhole(one)))
    yield { ...route, hasNewer: routes.some((other) => isWhole(other) && (other.index ?? 0) > (route.index ?? 0)) };
  if (emptyReach === reach && reach > 0) yield { checkpoint: undefined, index: 0, history: historyOf() };
  const hasRules = ({ checkpoint }: Route) => checkpoint?.damagedBuckets.size === 0;
  for (const route of routes.filter(hasRules)) {
    const rewind = await findRewind(deps, logs, route.checkpoint as Checkpoint, route.history);
    if (rewind !== undefined) yield { ...route, rewind };
    if (isWhole(route)) yield route;
  }
  const rank = (route: Route) => Number(hasRules(route)) + 2 * Number(route.checkpoint?.revision !== undefined);
  const rest = routes.filter((route) => !isWhole(route)).sort((a, b) => rank(b) - rank(a));
  yield* rest;
  const [newest] = [...best, ...usable];
  yield { checkpoint: newest, index: undefined, history: historyOf(newest) };
}

async function follow(
  deps: Deps & { readonly writes: SalvageDeps['disk'] },
  config: RepairConfig,
  sources: Sources,
  route: Route,
  staged: DataDirectoryLayout,
): Promise<SalvageResult> {
  const { writes: disk, clock, random } = deps;
  const reportPath = salvageReportPath(staged);
  for (const path of [staged.database, checksumPathOf(staged.database), reportPath]) await disk.removeAll(path);
  const opened = new CleanupStack();
  try {
    // The calls report a failed commit.
    const quiet = { disk, clock, random, logger: silentLogger, metrics: noMetrics, onFatal: () => {} };
    const backend = opened.add(await config.openDatabase(quiet, staged.database));
    const state = await buildState(deps, config, backend, sources, route);
    const file = opened.add(await disk.open(reportPath, { write: true, create: true }));
    const result = await SequentialWriter.run(file, 0, (report) =>
      finish(deps, config, { sources, route, state, backend, report }),
    );
    await file.sync();
    await backend.defragment();
    await opened.close();
    for (const directory of [staged.snap, staged.member]) await disk.syncDirectory(directory);
    return { ...result, layout: staged, databaseBytes: await sizeOf(disk, staged.database) };
  } catch (error) {
    await opened.closeAll(() => {});
    throw error;
  }
}

interface Built {
  readonly sources: Sources;
  readonly route: Route;
  readonly state: BuiltState;
  readonly backend: Backend;
  readonly report: SequentialWriter;
}

async function finish(
  deps: Deps,
  config: RepairConfig,
  built: Built,
): Promise<Omit<SalvageResult, 'layout' | 'databaseBytes'>> {
  const { sources, route, state, backend, report } = built;
  const { doubts } = state;
  const end = endOf(sources, state);
  if (end !== 'complete') doubts.addShortLog();
  await backend.commit();
  const replay = await LogReplay.open(deps, config, backend);
  const settle = async () => ({
    evidence: await readEvidence(deps, sources, route.history, state, replay),
    counts: await settleKeys(deps, replay.store, doubts, report),
  });
  const { evidence, counts } = await settle().finally(() => replay.close());
  const lacksChecksums = route.index !== 0 && route.checkpoint?.isVerified !== true;
  const mayLackBeginning =
    route.index === 0 && !state.isConfirmed && !sources.logs.some((log) => log.beginsEmpty && log.beginsWithSyncMark);
  const isUnknown = isAuthUnknown(built, end) || (mayLackBeginning && (await hadUsersBeforeLog(deps, sources)));
  const mayBeOn = evidence.authIndex > evidence.appliedIndex || (isUnknown && !evidence.provesAuthOff);
  const isFlagSuspect = lacksChecksums && route.checkpoint?.source.isSuspect === true && !evidence.provesAuthOff;
  const wasEnabled = isFlagSuspect || (evidence.authIndex > 0 && (lacksChecksums || state.index === undefined));
  const auth = secureAuth(deps, backend, { mayBeOn, wasEnabled });
  const hadCorruptAlarm = removeAlarms(backend);
  const revision = doubts.driftsAfter ?? state.revision;
  const facts = {
    state,
    counts,
    auth,
    end,
    revision,
    lacksChecksums,
    mayLackBeginning,
    hadCorruptAlarm,
  };
  const found = describeSalvage(facts);
  const losesWrites = found.length > 0;
  const losses = [...sources.notes, ...(losesWrites ? found : ['No write that these files had is lost.'])];
  for (const { first, last } of doubts.lost) await report.append(reportLine({ kind: 'revisions', first, last }));
  const summary = { keys: counts.live, revision, end, hasChecksums: !lacksChecksums, losses };
  await report.append(reportLine({ kind: 'summary', ...summary, rootPassword: auth.password }));
  return {
    facts,
    losses,
    losesWrites,
    keys: counts.live,
    lastRecordRevision: counts.lastRecord,
    highestRevision: Math.max(
      state.revision,
      route.history.lastSeen,
      sources.restoredRevision,
      evidence.compactedRevision,
    ),
    memberId: sources.logs[0]?.metadata?.nodeId,
    areMembersUncertain: evidence.changesMembers || doubts.damagedBuckets.has(BucketId.members),
  };
}

function endOf({ logs, sources, checkpoints, savedIndex = 0 }: Sources, state: BuiltState): SalvageFacts['end'] {
  const { index = -1, revision, replayedRevision } = state;
  const known = [
    savedIndex,
    ...logs.map(({ highestIndex }) => highestIndex),
    ...checkpoints.map((one) => (one.source.limit === undefined ? (one.index ?? 0) : 0)),
    ...sources.map(({ file, limit }) => (limit === undefined ? (file.commits[0]?.meta.stamp?.mark.index ?? 0) : 0)),
  ];
  if (revision > replayedRevision || Math.max(...known) > index) return 'lost';
  const ends = logs.filter(({ highestIndex }) => highestIndex === index).map(({ end }) => end);
  return ends.includes('clean') ? 'complete' : ends.includes('torn') ? 'uncertain' : 'lost';
}

const isOn = ({ tree }: Checkpoint): boolean => valueIn(tree, BucketId.auth, 'authEnabled')?.[0] === 1;

async function hadUsersBeforeLog(deps: Deps, { logs, checkpoints }: Sources): Promise<boolean> {
  for (const log of logs) if (log.beginsEmpty && (await hasEarlierUsers(deps, log.directory))) return true;
  return checkpoints.some((one) => one.isNewest && isOn(one));
}

/** The flag of authentication is unknown if it is lost, or if it is from an older state than the files have had. */
function isAuthUnknown({ sources, route, state }: Built, end: SalvageFacts['end']): boolean {
  if (state.doubts.damagedBuckets.has(BucketId.auth)) return true;
  if (end !== 'lost') return false;
  const newest = sources.checkpoints.filter(({ isNewest, source }) => isNewest && source.limit === undefined);
  const isAhead = ({ revision = 0 }: Checkpoint) => revision > state.replayedRevision;
  if (newest.some((one) => one !== route.checkpoint && isAhead(one) && isOn(one))) return true;
  const isAppended = state.revision > state.replayedRevision;
  return !newest.some(({ revision = 0 }) => !isAppended || revision >= state.revision);
}
