import { type CleanupStack, CodedError, equalBytes } from '@quorate/base';
import { DamagedFile, readSavedIndex, Slice } from '@quorate/bbolt';
import { isRestoreMarker } from '@quorate/state-machine';
import { type DataDirectoryLayout, type Instance, readInstanceRecord } from '@quorate/storage';
import { keepFlag } from '../directory/advice.ts';
import { listFiles, namesIn } from '../directory/file-names.ts';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { revisionTooHighError } from '../directory/newer-data.ts';
import type { TolerantDisk } from '../directory/tolerant-disk.ts';
import { type Checkpoint, readCheckpoints } from './checkpoints.ts';
import { type Databases, History } from './history.ts';
import { after, mainOf } from './positions.ts';
import { RecordLeaves, type StoredRecord } from './record-leaves.ts';
import { fingerprintOf, lastPutsOf, writesOf } from './requests.ts';
import { requestOf, SalvagedLog } from './salvaged-log.ts';

/** A place from which a salvage reads. */
export type SalvageInput =
  | { readonly kind: 'directory'; readonly layout: DataDirectoryLayout }
  /** With `hasWrongDigest`, the checksum at the end of the file shows that some byte is wrong. */
  | { readonly kind: 'snapshot'; readonly path: string; readonly hasWrongDigest?: boolean }
  /** The file has the last state of a continuous backup, which `name` names. */
  | { readonly kind: 'backup'; readonly path: string; readonly name: string };

export type SourceDeps = InspectionDeps & { readonly disk: TolerantDisk };

/** The files of one history. */
export interface Sources extends Databases {
  readonly logs: readonly SalvagedLog[];
  /** Copies of one history have different records at these revisions, so one copy is damaged. */
  readonly conflicts: readonly number[];
  /** The highest revision to which a restore has raised this history. The records may all be older. */
  readonly restoredRevision: number;
  /** The checksum file of the first input knows this entry, even if its database is lost. */
  readonly savedIndex?: number;
  /** Sentences for the report. */
  readonly notes: readonly string[];
}

interface Part extends Databases, Pick<Sources, 'savedIndex'> {
  readonly name: string;
  readonly logs: readonly SalvagedLog[];
  readonly instance?: Instance | undefined;
}

/** Two parts are of one history up to `revision`, or as far as both reach. */
type Proof =
  | { readonly kind: 'none'; readonly reason: string }
  | { readonly kind: 'proven'; readonly revision?: number; readonly conflicts: readonly number[] };

/**
 * Reads the inputs, and proves that they continue the history of the first one.
 * @throws CodedError salvage/other-history
 */
export async function readSources(
  deps: SourceDeps,
  inputs: readonly SalvageInput[],
  opened: CleanupStack,
): Promise<Sources> {
  const [notes, conflicts]: [string[], number[]] = [[], []];
  let all: Part | undefined;
  let restoredRevision = 0;
  for (const input of inputs) {
    const parts = [await readPart(deps, input, opened, notes)];
    for (const path of input.kind === 'directory' ? await spareDatabases(deps, input.layout) : [])
      parts.push(await readPart(deps, { kind: 'snapshot', path }, opened, []));
    for (const part of parts) {
      const proof = all === undefined ? undefined : await prove(deps, all, part);
      if (proof?.kind === 'none' && part !== parts[0]) continue;
      if (proof?.kind === 'none') {
        const problem = `Nothing proves that ${part.name} has the history of ${all?.name}: ${proof.reason}.`;
        throw new CodedError('salvage/other-history', problem);
      }
      if (proof?.revision !== undefined)
        notes.push(`Of ${part.name}, only the revisions up to ${proof.revision} are proven to be of this history.`);
      restoredRevision = Math.max(restoredRevision, part.instance?.revision ?? 0);
      conflicts.push(...(proof?.conflicts ?? []));
      all = all === undefined ? part : join(all, part, proof?.revision);
    }
  }
  return { ...(all as Part), conflicts, restoredRevision, notes };
}

function join(all: Part, part: Part, lastRevision: number | undefined): Part {
  const isWhole = lastRevision === undefined;
  if (!isWhole) for (const source of part.sources) source.limit = after(lastRevision);
  return {
    ...all,
    sources: [...all.sources, ...part.sources],
    checkpoints: [...all.checkpoints, ...part.checkpoints],
    logs: isWhole ? [...all.logs, ...part.logs] : all.logs,
  };
}

/** Returns the databases that the leader has sent, and those that a healing has left. */
async function spareDatabases({ disk }: SourceDeps, { snap }: DataDirectoryLayout): Promise<string[]> {
  const received = (await namesIn(disk, snap)).filter((name) => /^\w{16}\.snap\.db$/.test(name));
  const broken = await listFiles(disk, 'brokenDatabase', snap);
  return [...received.map((name) => `${snap}/${name}`), ...broken.map(({ path }) => path)].reverse();
}

async function readPart(deps: SourceDeps, input: SalvageInput, opened: CleanupStack, notes: string[]): Promise<Part> {
  const { disk } = deps;
  const path = input.kind === 'directory' ? input.layout.database : input.path;
  const [sources, checkpoints]: [RecordLeaves[], Checkpoint[]] = [[], []];
  if (await disk.exists(path)) {
    const slice = new Slice(deps.clock);
    const isUnreadable = (position: number, length: number) => disk.hasFailed(path, position, length);
    const file = await DamagedFile.scan(deps, opened.add(await disk.open(path)), isUnreadable);
    const hasStamp = file.commits[0]?.meta.stamp !== undefined || file.commits[0]?.meta.hasBrokenStamp === true;
    const source = new RecordLeaves(file, hasStamp || (input.kind === 'snapshot' && input.hasWrongDigest === true));
    await source.addAll(slice);
    sources.push(source);
    checkpoints.push(...(await readCheckpoints(source, slice)));
    // The salvage would drop these records as damage, and bring back the values that they have replaced.
    if (!hasStamp && source.unsafeRevision !== undefined) throw revisionTooHighError(source.unsafeRevision);
    if (file.repaired.size > 0) {
      const pages = [...file.repaired.keys()].slice(0, 10).join(', ');
      notes.push(`The checksums have restored a flipped bit or a misplaced block in these pages of ${path}: ${pages}.`);
    }
  }
  if (input.kind === 'snapshot') return { name: path, sources, checkpoints, logs: [] };
  if (input.kind === 'backup') {
    const newest = checkpoints.slice(0, 1).map((one) => ({ ...one, index: undefined, mark: undefined }));
    return { name: input.name, sources, checkpoints: newest, logs: [] };
  }
  const { layout } = input;
  // The log comes last, because that of a running member is ahead of all that was read before.
  const savedIndex = await readSavedIndex(disk, path);
  const log = await SalvagedLog.read(deps, layout.wal);
  if (log !== undefined && checkpoints.some((one) => agreementOf(one, log) === false)) {
    const problem =
      `${path} was not written from the log in ${layout.wal}. Put the right database back, or move this one away to rebuild it from the log. ` +
      `To continue with this database alone, add ${keepFlag(path)}.`;
    throw new CodedError('salvage/other-history', problem);
  }
  if (log === undefined)
    notes.push(`${layout.wal} has no log. If the log is elsewhere, name the directory as DATA-DIR+WAL-DIR.`);
  const instance = (await readInstanceRecord(disk, layout))?.instance;
  return { name: layout.root, sources, checkpoints, logs: log === undefined ? [] : [log], instance, savedIndex };
}

/** Tells whether a log has the last request of a checkpoint. It is undefined if unknown. */
function agreementOf({ mark }: Checkpoint, log: SalvagedLog): boolean | undefined {
  const entry = mark && log.committedAt(mark.index);
  return entry && entry.checksum === mark?.checksum;
}

/** Equal ids prove nothing, because they are hashes of flags. Equal requests and equal records do. */
async function prove(deps: SourceDeps, ours: Part, theirs: Part): Promise<Proof> {
  const none = (reason: string): Proof => ({ kind: 'none', reason });
  const [ourId, theirId] = [ours.instance?.id, theirs.instance?.id];
  if ((ourId ?? theirId) !== (theirId ?? ourId)) return none('they have different instance ids');
  const agreements = [
    ...ours.logs.flatMap((log) => theirs.logs.map((other) => compareLogs(log, other))),
    ...ours.logs.flatMap((log) => theirs.checkpoints.map((one) => agreementOf(one, log))),
    ...theirs.logs.flatMap((log) => ours.checkpoints.map((one) => agreementOf(one, log))),
  ];
  if (agreements.includes(false)) return none('they have different entries at the same index');
  const { agreed, compared, conflicts, isForked, end } = await compareRecords(deps, ours, theirs);
  // Damage changes single records, but after a fork all records differ.
  if (isForked || conflicts.length > 1 + compared / 100 || (conflicts.at(-1) ?? 0) > agreed)
    return none(`they have different keys at revision ${conflicts[0]}`);
  if (agreements.includes(true) || (agreed > 0 && agreed >= end)) return { kind: 'proven', conflicts };
  if (agreed > 0) return { kind: 'proven', revision: agreed, conflicts };
  if (compared === 0 && (await hasLastPuts(deps, ours.logs, theirs))) return { kind: 'proven', conflicts };
  return none('they have no readable request or record in common');
}

/** @returns true if the logs agree up to the last committed request of one of them, and false if they differ */
function compareLogs(one: SalvagedLog, other: SalvagedLog): boolean | undefined {
  let agreed = 0;
  const ends = [one, other].map((log) => {
    let end = 0;
    for (const index of log.committedIndexes()) if (log.committedAt(index)?.checksum) end = Math.max(end, index);
    return end;
  });
  for (const index of one.committedIndexes()) {
    const [a, b] = [one.committedAt(index), other.committedAt(index)];
    if (a === undefined || b === undefined) continue;
    if (a.term !== b.term || a.checksum !== b.checksum) return false;
    if (a.checksum !== 0) agreed = Math.max(agreed, index);
  }
  return agreed > 0 && agreed >= Math.min(...ends) ? true : undefined;
}

const historyOf = (part: Part): History => new History(part.checkpoints[0], part);
const conflictsMax = 10_000;

/** `agreed` is the last revision with equal records, and `end` is the last revision of the shorter history. */
async function compareRecords({ clock }: SourceDeps, ours: Part, theirs: Part) {
  const histories = [historyOf(ours), historyOf(theirs)] as const;
  const [slice, others] = [new Slice(clock), histories[1].records(0, Infinity)];
  const result = { agreed: 0, compared: 0, conflicts: [] as number[], isForked: false };
  let other: StoredRecord | undefined = others.next().value;
  for (const record of histories[0].records(0, Infinity)) {
    while (other !== undefined && other.position < record.position) other = others.next().value;
    if (slice.spent()) await slice.rest();
    if (other?.position !== record.position || isRestoreMarker(record.value)) continue;
    result.compared++;
    if (equalBytes(record.value, other.value)) result.agreed = mainOf(record.position);
    else {
      const isTooMany = result.conflicts.push(mainOf(record.position)) > conflictsMax;
      result.isForked = isTooMany || (record.isVerified && other.isVerified);
      if (result.isForked) break;
    }
  }
  return { ...result, end: Math.min(...histories.map(({ lastSeen }) => lastSeen)) };
}

/** Tells whether the logs have requests for the last puts of a database. */
async function hasLastPuts(deps: SourceDeps, logs: readonly SalvagedLog[], part: Part): Promise<boolean> {
  const missing = lastPutsOf(historyOf(part));
  if (missing.size === 0) return false;
  for (const log of logs) {
    await log.visitAll(deps, (entry) => {
      const request = requestOf(entry);
      for (const put of request === undefined ? [] : writesOf(request).puts) missing.delete(fingerprintOf(put));
    });
  }
  return missing.size === 0;
}
