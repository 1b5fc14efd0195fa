import { etcdserverpb, mvccpb } from '@quorate/api';
import { equalBytes, type InspectedFile, latin1FromBytes } from '@quorate/base';
import type { Entry, Message } from '@quorate/raft';
import { DurableMessages } from '../cluster/durable-messages.ts';
import type { NodeObserver } from '../cluster/simulated-cluster.ts';
import type { DownCause, SimulatedNode } from '../member/simulated-node.ts';
import { newestMeta, pageBytes, pageOf } from './database-hits.ts';
import { checkpointAgeMs, type DiskCluster } from './disk-cluster.ts';
import { filesOf } from './disk-faults.ts';
import { missingBytes } from './log-hits.ts';
import { databaseIn, type Files, filesEndingWith, judgeFiles, type RecentImage, type Verdict } from './verdict.ts';

/** What the simulator knows about the disk of one node. */
class DiskState {
  wasDamaged = false;
  /** No start has met the latest damage yet. */
  hasNewDamage = false;
  /** The files before a power cut that has lost synced writes. */
  beforeCut: Files | undefined;
  /** The verdict holds until the member is open, also through crashes in a healing. */
  start: { readonly verdict: Verdict; readonly files: Files } | undefined;
  images: (RecentImage & { readonly timeMs: number })[] = [];
  /** The member has refused its files, or the leader has found its log too short. */
  hasGivenUp = false;
  mayBeStale = false;
  /** A member that has lost both files with its instance id may count as one of another history. */
  hasLostInstance = false;
  /** The scrubber has had the time to find the damage in the log. */
  isScrubbed = false;
  memberId: bigint | undefined;
  healed = new Set<string>();
}

/** Lines of the log that show a situation. An intact disk must cause none of those with `isAlarm`. */
const situations = [
  { text: 'found damaged files', name: 'healings begun', isAlarm: true },
  { text: 'found damage in the log', name: 'scrubber: damaged log', isAlarm: true },
  { text: 'wrote them again', name: 'scrubber: rewritten pages', isAlarm: true },
  { text: 'has no checksums yet', name: 'database without a stamp', isAlarm: true },
  { text: 'rebuilt it from the log', name: 'healed: from the whole log', kept: '/db.' },
  { text: 'on an older checkpoint', name: 'healed: from a checkpoint', kept: '/db.' },
  { text: 'healed the log', name: 'healed: log', kept: '.wal.' },
  { text: 'saved database snapshot', name: 'snapshots from the leader' },
  { text: 'purged {"path', name: 'purged files' },
];

/** Judges the files of a damaged member at its start, and checks what the member makes of them. */
export class StartChecks implements NodeObserver {
  readonly claims: DurableMessages;
  private readonly disks: DiskCluster;
  private readonly states = new Map<SimulatedNode, DiskState>();

  constructor(disks: DiskCluster) {
    this.disks = disks;
    this.claims = new DurableMessages(disks.cluster);
  }

  of(node: SimulatedNode): DiskState {
    const state = this.states.getOrInsertComputed(node, () => new DiskState());
    return state;
  }

  /** The node has another disk. */
  forget(node: SimulatedNode): void {
    this.states.delete(node);
    this.claims.forget(node);
  }

  damaged(node: SimulatedNode): void {
    Object.assign(this.of(node), { wasDamaged: true, hasNewDamage: true });
    node.expectFailure();
  }

  /** Call it several times within the age of a checkpoint. The autopilot gives up checkpoints to shrink a file. */
  takeImage(node: SimulatedNode): void {
    if (!node.isServing || this.disks.hasAutopilot) return;
    const [database, checksums] = ['db', 'db.checksums'].map(
      (name) =>
        [...node.disk.disk.inspect(`${node.name}.etcd/member/snap`, name)].find(([path]) =>
          path.endsWith(`/${name}`),
        )?.[1],
    );
    const meta = database && newestMeta(database.written);
    if (database === undefined || checksums === undefined || meta === undefined) return;
    const isSaved = latin1FromBytes(checksums.stored).includes(latin1FromBytes(meta.subarray(16)));
    if (!isSaved || !equalBytes(checksums.stored, checksums.written)) return;
    const state = this.of(node);
    // The next record overwrites the confirmation of the last one.
    const image = {
      database: database.written,
      // The next record overwrites the confirmation and the zeros after it.
      checksums: checksums.written.subarray(0, checksums.written.findLastIndex(Boolean) - 3),
      timeMs: node.scheduler.nowMs,
    };
    state.images = [...this.recentImages(node), image];
  }

  private recentImages(node: SimulatedNode): DiskState['images'] {
    return this.of(node).images.filter(({ timeMs }) => node.scheduler.nowMs - timeMs < checkpointAgeMs);
  }

  logged(node: SimulatedNode, line: string): void {
    const state = this.of(node);
    // These lines come before another file gets the name of the database.
    if (/ defragmenting |saved database snapshot/.test(line)) state.images = [];
    const found = situations.find(({ text }) => line.includes(text));
    if (found === undefined) return;
    this.disks.count(found.name);
    this.disks.check('false alarm', state.wasDamaged || found.isAlarm !== true, line.trim());
    if (found.kept !== undefined) state.healed.add(found.kept);
  }

  sent(node: SimulatedNode, message: Message): void {
    this.claims.sent(node, message);
  }

  applied(_node: SimulatedNode, entry: Entry): void {
    if (!this.disks.keys.apply(entry)) this.disks.endPromises('entry that only a healing has applied');
  }

  started(node: SimulatedNode): void {
    const state = this.of(node);
    if (state.wasDamaged) node.expectFailure();
    if (!state.hasNewDamage) return;
    const now = filesOf(node);
    const files = state.beforeCut === undefined ? now : afterCut(state.beforeCut, now);
    const verdict = judgeFiles(files, this.disks.isRestored, state.images[0]);
    this.disks.check(
      'scrubber',
      !state.isScrubbed || !verdict.reason.startsWith('a needed part'),
      `${node.name} still needs a damaged part of its log`,
    );
    Object.assign(state, {
      isScrubbed: false,
      hasNewDamage: false,
      beforeCut: undefined,
      start: { verdict, files },
      images: [],
    });
    state.healed.clear();
    state.hasLostInstance ||= ['.instance', '.spare']
      .flatMap((suffix) => filesEndingWith(files, suffix))
      .every(({ stored, written }) => !equalBytes(stored, written));
    this.disks.cluster.trace.add(node.name, `${verdict.mustOpen ? 'must open' : 'may fail'}: ${verdict.reason}`);
  }

  wentDown(node: SimulatedNode, { kind, code, text, wasOpen }: DownCause): void {
    const { disks } = this;
    const state = this.of(node);
    state.images = this.recentImages(node);
    if (kind === 'crash' && !wasOpen && state.start !== undefined) disks.count('crashes of a damaged start');
    if (kind !== 'fatal' || !state.wasDamaged || state.hasGivenUp) return;
    if (wasOpen && code === 'member/needs-repair' && state.hasNewDamage) disks.count('damage found while running');
    else if (wasOpen) {
      disks.check('fatal', state.mayBeStale, `${node.name} has failed: ${text}`);
      disks.count('short log found by the leader');
      state.hasGivenUp = true;
    } else this.refused(node, text);
  }

  /** The member does not open its files. */
  refused(node: SimulatedNode, text: string): void {
    const state = this.of(node);
    if (state.hasGivenUp) return;
    state.hasGivenUp = true;
    const { mustOpen = true, reason = 'it has opened these files before' } = state.start?.verdict ?? {};
    this.disks.check('healing', !mustOpen, `${node.name} gives up, although ${reason}: ${text}`);
    this.disks.count(`refused: ${reason}`);
  }

  opened(node: SimulatedNode): void {
    const state = this.of(node);
    const { start } = state;
    const id = node.member?.memberId;
    const hasNewId = id !== (state.memberId ?? id);
    if (hasNewId && this.disks.cluster.nodes.length === 1) this.checkSalvage(node);
    else if (hasNewId) {
      this.refused(node, 'the autopilot has replaced it');
      this.disks.count('replaced by the autopilot');
      this.forget(node);
    } else if (start !== undefined) {
      this.disks.count(`opened: ${start.verdict.reason}`);
      this.checkKept(node, start.files);
      if (start.verdict.log.looksTorn) this.checkShortLog(node, start.verdict);
      state.start = undefined;
    }
    this.of(node).memberId = id;
    this.claims.opened(node);
  }

  /** A salvage without the flag must have every write. The checkers cannot follow the new cluster any further. */
  private checkSalvage(node: SimulatedNode): void {
    const { disks } = this;
    const log = this.of(node).start?.verdict.log;
    this.refused(node, 'it has salvaged its files');
    const all = Uint8Array.of(0);
    const result = node.member?.store.range(etcdserverpb.RangeRequest.create({ key: all, rangeEnd: all }));
    const pairs = typeof result === 'object' ? result.kvs.map((record) => mvccpb.KeyValue.decode(record)) : [];
    const hasAll = log?.looksTorn === true || disks.keys.leadsTo(pairs, log?.written.lastIndex ?? 0);
    disks.check('salvage', hasAll, `${node.name} has lost a write in a salvage`);
    disks.endPromises('salvaged without a loss');
  }

  private checkKept(node: SimulatedNode, before: Files): void {
    const added = [...filesOf(node)].filter(([path]) => /\d\.broken$/.test(path) && !before.has(path));
    const { stored, written } = databaseIn(before);
    // A start may restore a flipped bit in the file before it meets other damage.
    const isSame = (kept: Uint8Array) =>
      kept.length === stored.length &&
      Array.from({ length: Math.ceil(kept.length / pageBytes) }, (_, id) => id).every((id) =>
        [stored, written].some((bytes) => equalBytes(pageOf(kept, id), pageOf(bytes, id))),
      );
    for (const part of this.of(node).healed) {
      const isKept = ([path, file]: [string, InspectedFile]) =>
        path.includes(part) && (part !== '/db.' || isSame(file.stored));
      const isMissing = part === '/db.' && stored.length === 0;
      this.disks.check(
        'kept files',
        isMissing || added.some(isKept),
        `${node.name} has not kept its damaged ${part} file`,
      );
    }
  }

  /** Nobody can tell damage in the last write from a crash in that write, unless the database shows more entries. */
  private checkShortLog(node: SimulatedNode, { log: { written }, provenIndex }: Verdict): void {
    const { disks } = this;
    const { member } = node;
    if (member === undefined) return;
    const lastIndex = member.lastIndex();
    disks.check(
      'durable',
      lastIndex >= provenIndex,
      `${node.name} ends at entry ${lastIndex}, but its database had ${provenIndex}`,
    );
    const { term, vote } = JSON.parse(member.raftStatus()) as { term: number; vote: string };
    const hasVote = term === written.state?.term && vote === written.state.vote.toString(16);
    if (hasVote && lastIndex >= written.lastIndex) return;
    const others = disks.cluster.nodes.filter((other) => other !== node);
    const hasAll = (other: SimulatedNode) =>
      !this.of(other).wasDamaged && (other.member?.appliedIndex() ?? 0) >= written.lastIndex;
    this.claims.forget(node);
    this.of(node).mayBeStale = true;
    if (hasVote && others.length > 0 && others.every(hasAll))
      disks.count('silent loss of entries that the others have');
    else disks.endPromises('silent loss');
  }
}

/** A file that the power cut has removed counts as empty. */
function afterCut(before: Files, now: Files): Files {
  return new Map(
    [...before].map(([path, { written }]) => [path, { written, stored: now.get(path)?.stored ?? missingBytes }]),
  );
}
