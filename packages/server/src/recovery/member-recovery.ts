import {
  assert,
  CleanupStack,
  CodedError,
  type Damage,
  hasCode,
  isUnreadable,
  messageOf,
  parentOf,
} from '@quorate/base';
import type { LogReplayDeps, SalvageInput } from '@quorate/recovery';
import {
  type BackupMoment,
  type Changed,
  type Choice,
  type Copy,
  canResume,
  carryOut,
  checkDatabaseVersion,
  checkSpace,
  compareFiles,
  compareWithBackup,
  damageOf,
  driveRepair,
  type Findings,
  findCopy,
  findFormerFiles,
  findPlacedSnapshot,
  hasLog,
  hasNewerUsers,
  healDirectory,
  inspectDirectory,
  isNoSpace,
  listCopies,
  loadKeys,
  measureFiles,
  memberAt,
  namesIn,
  ownerOf,
  type Plan,
  planRecovery,
  RecoveryFile,
  type RecoverySteps,
  raiseRevision,
  readContents,
  readEarlierRevision,
  readSavedSnapshot,
  removeStagings,
  repairFindingsOf,
  type SavedState,
  salvage,
  salvageReportPath,
  sizeOf,
  stagingIn,
  TolerantDisk,
} from '@quorate/recovery';
import {
  DataDirectory,
  type DataDirectoryLayout,
  inspectDatabase,
  layoutOf,
  restoreDirectoryName,
  type SnapshotFileDeps,
  touchDirectory,
  verifySnapshotDigest,
} from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { restoreFlippedBits } from '../membership/bootstrap/open-database.ts';
import { recordReplaced } from '../membership/bootstrap/open-instance.ts';
import { forceStorage, type StorageDeps } from '../membership/bootstrap/open-storage.ts';
import { type AskDeps, askMembers } from './ask-members.ts';
import { beginCluster } from './begin-cluster.ts';
import { repairConfigOf } from './repair-config.ts';
import { withRestoredBits } from './with-restored-bits.ts';

/** The dependencies of a `MemberRecovery`. */
export type MemberRecoveryDeps = StorageDeps &
  AskDeps &
  LogReplayDeps &
  SnapshotFileDeps &
  Pick<RecoverySteps, 'withMembership'> & {
    /** Tells whether two paths lead to the same existing directory. */
    readonly isSameFile?: (path: string, other: string) => Promise<boolean>;
    /** Makes the directories ready for a plan, before any file changes. It throws if the plan would fail. */
    readonly prepare?: (plan: Plan) => Promise<void>;
    /** Creates a directory for files that no later run needs. By default they go into the member's directory. */
    readonly makeScratch?: () => Promise<string>;
    /** Returns the time of the last change of the files. */
    readonly modifiedMs?: (layout: DataDirectoryLayout) => Promise<number | undefined>;
  };

/** A data directory, with its WAL directory if it has one. */
export interface DirectoryPaths {
  readonly path: string;
  readonly walPath?: string | undefined;
}

/** A continuous backup, with the moment that the operator has chosen, or else with its last moment. */
export interface ContinuousBackup {
  readonly name: string;
  /** Writes the database of the moment. With `isCompared`, the caller proves that it has the member's history. */
  write(path: string, isCompared: boolean): Promise<BackupMoment>;
  /** Writes the keys of a revision. Returns false if the timeline lacks that revision. */
  writeRevision(timeline: string, revision: number, path: string): Promise<boolean>;
}

/** The options of a `MemberRecovery`. */
export interface MemberRecoveryOptions {
  /** The data that the operator has chosen. A later run finishes an interrupted one that had the same `text`. */
  readonly keep?:
    | ({ readonly text: string } & (
        | { readonly kind: 'cluster'; readonly url: string }
        | { readonly kind: 'snapshot'; readonly path: string }
        | { readonly kind: 'backup' }
        | ({ readonly kind: 'directory' } & DirectoryPaths)
      ))
    | undefined;
  readonly compared?: readonly DirectoryPaths[];
  /** The member rejoins even if its files seem usable. */
  readonly replaces?: boolean;
  readonly isDryRun?: boolean;
  /** The command salvages even if the files seem usable. `combined` and `outputPath` imply that. */
  readonly salvages?: boolean;
  /** Directories of other members, and saved snapshots, that may have what the damaged files have lost. */
  readonly combined?: readonly (DirectoryPaths & { readonly isFile?: boolean })[];
  /** The plan compares usable files with this backup, and a salvage reads it. `keep` can choose it. */
  readonly backup?: ContinuousBackup | undefined;
  /** The operator has said that the plan needs no backup. */
  readonly isWithoutBackup?: boolean;
  /** The operator confirms that a new cluster replaces all members that the flags or the data name. */
  readonly stopsFormerMembers?: boolean;
  readonly marksCompacted?: boolean;
  /** A backup shows that clients may have seen this revision. */
  readonly savedRevision?: number | undefined;
  /** The salvage writes this new data directory, and changes no other. */
  readonly outputPath?: string | undefined;
  /** The user that runs the member. It gets the new files, unless the directory belongs to another user than root. */
  readonly serviceUser?: { readonly uid: number; readonly gid: number } | undefined;
}

/** Does the work of `quorate recover` on the directory of a stopped member. No member starts there until `close`. */
export class MemberRecovery {
  private readonly deps: MemberRecoveryDeps & { readonly checkDatabaseVersion: typeof checkDatabaseVersion };
  private readonly config: MemberConfig;
  private readonly options: MemberRecoveryOptions;
  private readonly layout: DataDirectoryLayout;
  private readonly held = new CleanupStack();
  private directory: DataDirectory | undefined;
  private files:
    | Pick<Findings, 'own' | 'compared' | 'choice' | 'earlierCopies' | 'earlierRevision' | 'wallMs'>
    | undefined;
  private salvaged: Findings['salvage'];
  private saved: SavedState | undefined;
  private salvagedMoment: Findings['salvagedMoment'];
  private ownContents: Findings['ownContents'];
  private hasWrongDigest = false;

  constructor(deps: MemberRecoveryDeps, config: MemberConfig, options: MemberRecoveryOptions = {}) {
    this.deps = { ...deps, checkDatabaseVersion };
    this.config = config;
    this.options = options;
    this.layout = layoutOf(config.dataDir, config.walDir);
  }

  /**
   * Reads the directories, and asks the other members. A later call only asks again.
   * @throws CodedError datadir/locked, and the errors of the disk
   */
  async examine(): Promise<Findings> {
    const findings = await this.gatherFindings();
    const verdict = planRecovery(findings);
    if (verdict.kind !== 'refused') return findings;
    if (verdict.readsBackup !== undefined) {
      this.saved = await this.readBackup(verdict.readsBackup.compares);
      // The backup may name further members.
      return this.gatherFindings();
    }
    if (verdict.salvages === undefined) return findings;
    this.salvaged = await this.salvage(verdict.salvages, findings.choice).catch((error: unknown) => {
      if (hasCode(error, 'salvage/other-history')) return messageOf(error);
      throw error;
    });
    return { ...findings, salvage: this.salvaged, salvagedMoment: this.salvagedMoment };
  }

  private wantsSalvage(copy: Copy): boolean {
    const { salvages = false, combined = [], backup, outputPath, keep } = this.options;
    if (salvages || combined.length > 0 || outputPath !== undefined) return true;
    if (backup === undefined || keep?.kind === 'backup' || copy.state.kind === 'empty') return false;
    // Only a salvage can combine the backup with files that no member can start on.
    const { last, database, mayLackEntries } = copy.contents;
    const isUsable = damageOf(copy) === undefined && last !== undefined && database !== undefined;
    return keep?.kind === 'snapshot' || !isUsable || mayLackEntries || ownerOf(copy) === undefined;
  }

  private async gatherFindings(): Promise<Findings> {
    const { deps, config } = this;
    const { outputPath, stopsFormerMembers = false } = this.options;
    this.files ??= await this.readFiles();
    const { own, compared, choice } = this.files;
    const { name, initialCluster, learnersMax } = config;
    const advertised = config.advertisePeerUrls.map(({ href }) => href);
    const ownUrls = [...new Set([...advertised, ...(initialCluster.get(name) ?? [])])];
    const subject = choice?.kind === 'directory' ? choice.copy : own;
    const { state } = own;
    const work = state.kind === 'incomplete' ? state.progress?.work : undefined;
    const join = 'join' in state ? state.join : work?.kind === 'rejoin' ? work.join : undefined;
    const restored = choice?.kind === 'snapshot' ? choice.copy : this.saved?.copy;
    const listed = restored?.contents.database?.members ?? [];
    // Only `--keep` can begin a drill. With `--backup`, a member that the backup lists recovers its own cluster.
    const isRecovery = choice === undefined && memberAt(listed, advertised) !== undefined;
    const formerMembers = stopsFormerMembers || isRecovery ? listed : [];
    const urls = [
      ...(choice?.kind === 'cluster' ? [choice.url] : []),
      ...otherPeerUrls(config),
      ...[own, subject, ...compared].flatMap(({ contents }) => contents.peerUrls),
      ...formerMembers.flatMap(({ peerUrls }) => peerUrls),
      ...(join?.peerUrls ?? []),
      ...ownUrls,
    ];
    const answers = outputPath === undefined ? await askMembers(deps, config, urls, subject) : [];
    // A proxy may accept connections for a member that does not run.
    const others = answers.filter(
      ({ url, kind }) => !ownUrls.includes(url) || kind === 'running' || kind === 'waiting',
    );
    const names = new Map(
      [...initialCluster].flatMap(([each, peerUrls]) => peerUrls.map((url) => [url, each] as const)),
    );
    return {
      ...this.files,
      name,
      ownUrls,
      advertisedUrls: advertised,
      names,
      learnersMax,
      others,
      replaces: this.options.replaces === true,
      wantsSalvage: this.wantsSalvage(subject),
      backupName: this.options.backup?.name,
      stopsFormerMembers,
      marksCompacted: this.options.marksCompacted === true,
      saved: this.saved,
      ownContents: this.ownContents,
      salvagedMoment: this.salvagedMoment,
      isWithoutBackup: this.options.isWithoutBackup === true,
      outputPath,
      salvage: this.salvaged,
    };
  }

  /**
   * Checks that the files which the plan copies fit. A healing makes room by itself, and a member that rejoins waits
   * for room, which the deletion of its former files gives.
   * @throws CodedError disk/no-space
   */
  async checkSpace({ space, work, heals }: Plan): Promise<void> {
    const { deps, layout, options, salvaged } = this;
    if (space === undefined || heals === true || work.kind === 'rejoin' || options.outputPath !== undefined) return;
    const isStaged = this.mayChange && typeof salvaged === 'object';
    await checkSpace(deps.disk, layout, space, isStaged ? salvaged.databaseBytes : 0);
  }

  async carryOut(findings: Findings, plan: Plan): Promise<Changed> {
    const { deps, config, layout } = this;
    if (findings.outputPath !== undefined) return this.writeOutput(layoutOf(findings.outputPath), plan);
    await this.checkSpace(plan);
    await deps.prepare?.(plan);
    if (this.directory === undefined) {
      await touchDirectory(deps.disk, layout.member, 'member');
      await this.lock();
      if ((await this.inspect(layout)).kind !== findings.own.state.kind)
        throw new CodedError('datadir/locked', `another program has changed ${layout.root}`);
    }
    if (plan.heals === true) {
      const reason = await this.heal(findings.own);
      if (reason !== undefined) throw new CodedError('healing/failed', `${reason}: repeat the command with --salvage`);
      if (plan.leavesFiles === true) return {};
    }
    const force: RecoverySteps['force'] = ({ peerUrls, revision, beginning: { replaced, ...record } = {} }) =>
      forceStorage(deps, config, this.directory as DataDirectory, peerUrls, async (storage) => {
        await raiseRevision(deps, repairConfigOf(config), storage, { ...record, ...(revision && { revision }) });
        if (replaced !== undefined) await recordReplaced(deps.disk, layout, storage, replaced);
      });
    return carryOut(
      { ...deps, force, beginCluster: (work) => beginCluster(deps, config, layout, work) },
      findings,
      plan,
    );
  }

  close(): Promise<void> {
    return this.held.close();
  }

  /** @returns why the healing has failed */
  private async heal({ healable }: Copy): Promise<string | undefined> {
    const { deps, config, layout } = this;
    if (healable?.hasFlippedBits === true) {
      // The plan has named the ambiguous bits.
      const isRestored = await restoreFlippedBits(deps, layout.database, () => {});
      return isRestored ? undefined : 'the database has no flipped bit';
    }
    return healDirectory(deps, repairConfigOf(config), layout, healable?.place === 'log' ? 'log' : 'database');
  }

  private get mayChange(): boolean {
    return this.options.isDryRun !== true && this.options.outputPath === undefined;
  }

  /** One rename completes the directory, so an interrupted run leaves nothing that a member could start on. */
  private async writeOutput(output: DataDirectoryLayout, { work }: Plan): Promise<Changed> {
    const { deps, config } = this;
    assert(work.kind === 'restore', 'only a salvage writes another directory');
    await beginCluster(deps, config, work.source, work);
    await deps.disk.rename(work.source.member, output.member);
    await deps.disk.syncDirectory(output.root);
    return { report: salvageReportPath(output) };
  }

  /** Returns an unused place for a new database. `close` removes it, unless an unfinished recovery needs it. */
  private async makeStaging(): Promise<DataDirectoryLayout> {
    const { deps, layout, options } = this;
    const { disk } = deps;
    if (options.outputPath !== undefined && options.isDryRun !== true) {
      // No member starts on a directory that has only this name.
      const root = `${options.outputPath}/${restoreDirectoryName}`;
      const { outputPath } = options;
      const isNew = !(await disk.exists(outputPath));
      await disk.removeAll(root);
      return this.held.add(layoutOf(root), async () => {
        await disk.removeAll(root);
        if (isNew && (await namesIn(disk, outputPath)).length === 0) await disk.removeAll(outputPath);
      });
    }
    const scratch = this.mayChange && this.directory !== undefined ? undefined : await deps.makeScratch?.();
    const directory = scratch ?? layout.member;
    const removeUnused = async () => {
      const record = await new RecoveryFile(disk, layout).load();
      const work = record?.kind === 'working' ? record.work : undefined;
      await removeStagings(disk, directory, work?.kind === 'restore' ? work.source.root : undefined);
    };
    await removeUnused();
    let timeMs = deps.clock.wallMs();
    while (await disk.exists(stagingIn(directory, timeMs).root)) timeMs++;
    return this.held.add(stagingIn(directory, timeMs), removeUnused);
  }

  private async salvage(copy: Copy, choice: Choice | undefined): Promise<Findings['salvage']> {
    const { deps, config, options, hasWrongDigest } = this;
    const { disk } = deps;
    const { combined = [], backup, outputPath } = options;
    const taken = outputPath === undefined ? [] : await namesIn(disk, outputPath);
    if (taken.some((name) => name !== restoreDirectoryName && name !== 'lost+found'))
      return `${outputPath} is not empty.`;
    const { layout } = copy;
    const isFile = choice?.kind === 'snapshot';
    const inputs: SalvageInput[] = [
      isFile ? { kind: 'snapshot', path: layout.database, hasWrongDigest } : { kind: 'directory', layout },
    ];
    for (const { path, walPath, isFile } of combined) {
      const other = isFile === true ? undefined : await findCopy(disk, this.layout, path, walPath);
      // The files of a member that runs would change during the salvage.
      await inspectDatabase(deps, other?.database ?? path, undefined, 0).catch((error: unknown) => {
        if (hasCode(error, 'bbolt/timeout')) throw error;
      });
      inputs.push(other === undefined ? { kind: 'snapshot', path } : { kind: 'directory', layout: other });
    }
    const staged = await this.makeStaging();
    const repair = repairConfigOf(config);
    if (backup === undefined) return salvage(deps, repair, inputs, staged);
    const path = `${staged.root}/backup.db`;
    try {
      await touchDirectory(disk, staged.root);
      const moment = await backup.write(path, true);
      const result = await salvage(deps, repair, [...inputs, { kind: 'backup', path, name: backup.name }], staged);
      this.salvagedMoment = { ...moment, hasNewerUsers: await hasNewerUsers(deps, path, staged.database) };
      return result;
    } finally {
      await disk.removeAll(path);
    }
  }

  private async readBackup(compared: Copy | undefined): Promise<SavedState> {
    const { deps } = this;
    const { backup } = this.options;
    assert(backup !== undefined, 'only a recovery with a backup reads it');
    const layout = await this.makeStaging();
    await touchDirectory(deps.disk, layout.snap, 'member');
    const path = layout.database;
    const moment = await backup.write(path, compared !== undefined);
    // An interrupted recovery continues with this file, also after a loss of power.
    for (const directory of [layout.snap, layout.member, layout.root, parentOf(deps.disk, layout.root)])
      await deps.disk.syncDirectory(directory);
    const sizes = { databaseBytes: await sizeOf(deps.disk, path), logBytes: 0 };
    const copy: Copy = { layout, state: { kind: 'complete' }, contents: await readSavedSnapshot(deps, path), sizes };
    if (compared === undefined) {
      await this.compareWithOwn(copy);
      return { moment, copy };
    }
    const earlier = `${layout.root}/earlier.db`;
    const writeRevision = async (revision: number) =>
      (await backup.writeRevision(moment.timeline, revision, earlier)) ? earlier : undefined;
    const comparison = await compareWithBackup(deps, repairConfigOf(this.config), compared, {
      moment,
      copy,
      writeRevision,
    }).finally(() => deps.disk.removeAll(earlier));
    return { moment, copy, comparison };
  }

  private async compareWithOwn({ layout }: Copy): Promise<void> {
    if (layout.database === this.layout.database) return;
    const deps = { ...this.deps, disk: new TolerantDisk(this.deps.disk) };
    this.ownContents = (await compareFiles(deps, this.layout.database, layout.database))?.contents;
  }

  /** Returns the files as they are after a healing, if that would succeed. */
  private async afterHealing(own: Copy): Promise<Copy> {
    const { deps, config, layout } = this;
    const { state, contents } = own;
    const mayHeal = state.kind !== 'incomplete' && state.kind !== 'damaged' && state.kind !== 'empty';
    if (!mayHeal || this.wantsSalvage(own) || this.options.keep?.kind === 'backup' || contents.damage === undefined)
      return own;
    const found = repairFindingsOf(own);
    // Other members have a copy, which comes before a deduction.
    const mayHaveBits = contents.damage.place === 'database' && !found.hasOtherMembers;
    const first = { ...found, healing: undefined, bits: mayHaveBits ? ('untried' as const) : undefined };
    let restored: Copy | undefined;
    const ambiguousPages: number[] = [];
    const restoreBits = async () => {
      const staged = await this.makeStaging();
      const copy = await withRestoredBits(deps, layout, staged, (page) => ambiguousPages.push(page)).catch(
        (error: unknown) => {
          if (!isUnreadable(error)) throw error;
        },
      );
      restored = copy === undefined ? undefined : await this.read(copy);
      return restored !== undefined && restored.contents.damage === undefined;
    };
    // The other repairs depend on the other members and on the operator's choice.
    const may = { replaces: false, losses: 'none', onlyHeals: true } as const;
    try {
      const { plan, findings } = await driveRepair(first, may, {
        isDryRun: true,
        config: repairConfigOf(config),
        layout,
        depsOfTrial: () => deps,
        makeStaging: () => this.makeStaging(),
        makesRoom: false,
        restoreBits,
      });
      const { healing, bits } = findings;
      const healed = healing !== undefined && 'space' in healing ? healing.contents : restored?.contents;
      if (plan.kind !== 'heal' || healed === undefined) return own;
      const healable = { ...contents.damage, space: plan.space, hasFlippedBits: bits === 'restored', ambiguousPages };
      return { ...own, contents: healed, healable };
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      // Without the operator's choice, the plan would be a salvage that may lose what a healing keeps.
      if (this.options.keep !== undefined || this.options.replaces === true) return own;
      const text = 'nothing was changed: there is no room to try a healing. Free space for a copy of the database';
      throw new CodedError('disk/no-space', text, { cause: error });
    }
  }

  private async lock(): Promise<void> {
    const use = this.mayChange ? 'change' : 'read';
    this.directory = this.held.add(await DataDirectory.open(this.deps, this.layout, { use }));
  }

  private async readFiles(): Promise<NonNullable<MemberRecovery['files']>> {
    const { deps, layout, options } = this;
    if (await deps.disk.exists(layout.member)) await this.lock();
    const former = await findFormerFiles(deps.disk, layout, this.mayChange);
    const own = await this.afterHealing(await this.readOwn());
    const readAt = async ({ path, walPath }: DirectoryPaths) => {
      const found = await findCopy(deps.disk, layout, path, walPath);
      const [member, snap] = [await this.ownPath(found.member), await this.ownPath(found.snap)];
      const wal = await this.ownPath(found.wal);
      // After an interruption, the operator means the files from before, and not the unfinished copy.
      if ((member === layout.member || snap === layout.snap) && (walPath === undefined || wal === layout.wal))
        return former === undefined ? own : this.read(former);
      return this.read({ ...found, member, snap, wal, database: `${snap}/db` });
    };
    const compared: Copy[] = [];
    for (const paths of options.compared ?? []) compared.push(await readAt(paths));
    const { keep } = options;
    // The interrupted recovery may have set the snapshot aside, and knows where.
    const isRepeated = own.state.kind === 'incomplete' && own.state.progress?.keep === keep?.text;
    let choice: Choice | undefined;
    if (keep?.kind === 'directory') choice = { ...keep, copy: await readAt(keep) };
    else if (keep?.kind === 'snapshot')
      choice = { ...keep, ...(isRepeated ? { copy: own } : await this.readSnapshot(keep.path)) };
    else choice = keep;
    const copies = await listCopies(deps.disk, layout);
    if (choice !== undefined && 'copy' in choice) await this.compareWithOwn(choice.copy);
    const earlierRevision = Math.max(await readEarlierRevision(deps, layout), options.savedRevision ?? 0);
    const earlierCopies = copies.map(({ root }) => root);
    return { own, compared, choice, earlierCopies, earlierRevision, wallMs: deps.clock.wallMs() };
  }

  /** A link or a mount may give one of the member's directories another path. */
  private async ownPath(path: string): Promise<string> {
    const { member, snap, wal } = this.layout;
    for (const own of [member, snap, wal]) if (await this.deps.isSameFile?.(path, own)) return own;
    return path;
  }

  private async readOwn(): Promise<Copy> {
    const own = await this.read(this.layout);
    const placedSnapshot = hasLog(own.state) ? await findPlacedSnapshot(this.deps, this.layout) : undefined;
    if (placedSnapshot !== undefined) {
      // If the operator chooses the log, the snapshot is set aside like a damaged database.
      const damage: Damage = { kind: 'unusable', place: 'database', text: 'the database is a saved snapshot' };
      return { ...own, placedSnapshot, contents: { ...own.contents, damage } };
    }
    if (own.state.kind !== 'incomplete' || own.state.progress === undefined) return own;
    const { progress, ...state } = own.state;
    return (await canResume(this.deps.disk, this.layout, progress)) ? own : { ...own, state };
  }

  private inspect(layout: DataDirectoryLayout): Promise<Copy['state']> {
    return inspectDirectory({ ...this.deps, disk: new TolerantDisk(this.deps.disk) }, layout);
  }

  private async read(layout: DataDirectoryLayout): Promise<Copy> {
    const { deps } = this;
    const state = await this.inspect(layout);
    const contents = await loadKeys(deps, repairConfigOf(this.config), layout, await readContents(deps, layout));
    return {
      layout,
      state,
      contents,
      sizes: await measureFiles(deps.disk, layout),
      modifiedMs: await deps.modifiedMs?.(layout),
    };
  }

  private async readSnapshot(path: string): Promise<{ copy: Copy; lacksChecksum: boolean }> {
    const { deps } = this;
    let damage: Damage | undefined;
    const reading = { ...deps, disk: new TolerantDisk(deps.disk) };
    const lacksChecksum = !(await verifySnapshotDigest(reading, path).catch((error: unknown) => {
      if (!hasCode(error, 'restore/checksum') && !hasCode(error, 'restore/truncated')) throw error;
      damage = { kind: 'unusable', place: 'database', text: messageOf(error) };
    }));
    const parent = parentOf(deps.disk, path);
    const ownParent = await this.ownPath(parent);
    const layout = { ...layoutOf(path), database: ownParent === parent ? path : ownParent + path.slice(parent.length) };
    const found = await readSavedSnapshot(deps, path);
    // Damage that has a known place explains the wrong digest.
    this.hasWrongDigest = damage !== undefined && found.damage === undefined;
    const contents = { ...found, damage: found.damage ?? damage };
    const modifiedMs = await deps.modifiedMs?.(layout);
    const sizes = { databaseBytes: await sizeOf(deps.disk, path), logBytes: 0 };
    return { copy: { layout, state: { kind: 'complete' }, contents, sizes, modifiedMs }, lacksChecksum };
  }
}
