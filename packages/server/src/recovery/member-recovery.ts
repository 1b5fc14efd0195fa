import { CleanupStack, CodedError, nextUint64, parentOf } from '@quorate/base';
import {
  type Choice,
  type Copy,
  canResume,
  carryOut,
  type Findings,
  findCopy,
  findFormerFiles,
  inspectDirectory,
  listCopies,
  type Plan,
  type RecoverySteps,
  readContents,
  readRevision,
  readSavedSnapshot,
} from '@quorate/recovery';
import {
  DataDirectory,
  type DataDirectoryLayout,
  layoutOf,
  type SnapshotFileDeps,
  touchDirectory,
  verifySnapshotDigest,
} from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import { describeNewCluster } from '../membership/bootstrap/first-start.ts';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { checkDatabaseVersion } from '../membership/bootstrap/newer-data.ts';
import { forceStorage, type StorageDeps } from '../membership/bootstrap/open-storage.ts';
import { startLog, writeMembership } from '../restore/new-member.ts';
import { type AskDeps, askMembers } from './ask-members.ts';

/** The dependencies of a `MemberRecovery`. */
export type MemberRecoveryDeps = StorageDeps &
  AskDeps &
  SnapshotFileDeps &
  Pick<RecoverySteps, 'withMembership'> & {
    /** Tells whether two paths lead to the same existing directory. */
    readonly isSameFile?: (path: string, other: string) => Promise<boolean>;
    /** Makes the directories ready for a plan, before any file changes. It throws if the plan would fail. */
    readonly prepare?: (plan: Plan) => Promise<void>;
    /** Returns the time of the last change of the files. */
    readonly modifiedMs?: (layout: DataDirectoryLayout) => Promise<number | undefined>;
  };

/** A data directory, with its WAL directory if it has one. */
export interface DirectoryPaths {
  readonly path: string;
  readonly walPath?: string | undefined;
}

/** The options of a `MemberRecovery`. */
export interface MemberRecoveryOptions {
  /** The data that the operator has chosen. A later run finishes an interrupted one that had the same `text`. */
  readonly keep?:
    | ({ readonly text: string } & (
        | { readonly kind: 'cluster'; readonly url: string }
        | { readonly kind: 'snapshot'; readonly path: string }
        | ({ readonly kind: 'directory' } & DirectoryPaths)
      ))
    | undefined;
  readonly compared?: readonly DirectoryPaths[];
  /** The member rejoins even if its files seem usable. */
  readonly replaces?: boolean;
  readonly isDryRun?: boolean;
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
  private files: Pick<Findings, 'own' | 'compared' | 'choice' | 'earlierCopies' | 'earlierRevision'> | undefined;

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
    const { deps, config } = this;
    this.files ??= await this.readFiles();
    const { own, compared, choice } = this.files;
    const { name, initialCluster, learnersMax } = config;
    const advertised = config.advertisePeerUrls.map(({ href }) => href);
    const ownUrls = [...new Set([...advertised, ...(initialCluster.get(name) ?? [])])];
    const subject = choice?.kind === 'directory' ? choice.copy : own;
    const { state } = own;
    const work = state.kind === 'incomplete' ? state.progress?.work : undefined;
    const join = 'join' in state ? state.join : work?.kind === 'rejoin' ? work.join : undefined;
    const urls = [
      ...(choice?.kind === 'cluster' ? [choice.url] : []),
      ...otherPeerUrls(config),
      ...[own, subject, ...compared].flatMap(({ contents }) => contents.peerUrls),
      ...(join?.peerUrls ?? []),
      ...ownUrls,
    ];
    const answers = await askMembers(deps, config, urls, subject);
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
    };
  }

  /** @returns the directory with the files that were set aside, if there is one */
  async carryOut(findings: Findings, plan: Plan): Promise<string | undefined> {
    const { deps, config, layout } = this;
    await deps.prepare?.(plan);
    if (this.directory === undefined) {
      await touchDirectory(deps.disk, layout.member, 'member');
      await this.lock();
      if ((await inspectDirectory(deps, layout)).kind !== findings.own.state.kind)
        throw new CodedError('datadir/locked', `another program has changed ${layout.root}`);
    }
    const force: RecoverySteps['force'] = (peerUrls) =>
      forceStorage(deps, config, this.directory as DataDirectory, peerUrls);
    return carryOut({ ...deps, force, beginCluster: (bump) => this.beginCluster(bump) }, findings, plan);
  }

  close(): Promise<void> {
    return this.held.close();
  }

  private async lock(): Promise<void> {
    const use = this.options.isDryRun === true ? 'read' : 'change';
    this.directory = this.held.add(await DataDirectory.open(this.deps, this.layout, { use }));
  }

  private async readFiles(): Promise<NonNullable<MemberRecovery['files']>> {
    const { deps, layout, options } = this;
    if (await deps.disk.exists(layout.member)) await this.lock();
    const former = await findFormerFiles(deps.disk, layout, options.isDryRun !== true);
    const own = await this.readOwn();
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
    let earlierRevision = 0;
    for (const { database } of copies) earlierRevision = Math.max(earlierRevision, await readRevision(deps, database));
    return { own, compared, choice, earlierCopies: copies.map(({ root }) => root), earlierRevision };
  }

  /** A link or a mount may give one of the member's directories another path. */
  private async ownPath(path: string): Promise<string> {
    const { member, snap, wal } = this.layout;
    for (const own of [member, snap, wal]) if (await this.deps.isSameFile?.(path, own)) return own;
    return path;
  }

  private async readOwn(): Promise<Copy> {
    const own = await this.read(this.layout);
    if (own.state.kind !== 'incomplete' || own.state.progress === undefined) return own;
    const { progress, ...state } = own.state;
    return (await canResume(this.deps.disk, this.layout, progress)) ? own : { ...own, state };
  }

  private async read(layout: DataDirectoryLayout): Promise<Copy> {
    const { deps } = this;
    const [state, contents] = [await inspectDirectory(deps, layout), await readContents(deps, layout)];
    return { layout, state, contents, modifiedMs: await deps.modifiedMs?.(layout) };
  }

  private async readSnapshot(path: string): Promise<{ copy: Copy; lacksChecksum: boolean }> {
    const { deps } = this;
    const lacksChecksum = !(await verifySnapshotDigest(deps, path));
    const parent = parentOf(deps.disk, path);
    const ownParent = await this.ownPath(parent);
    const layout = { ...layoutOf(path), database: ownParent === parent ? path : ownParent + path.slice(parent.length) };
    const contents = await readSavedSnapshot(deps, path);
    const modifiedMs = await deps.modifiedMs?.(layout);
    return { copy: { layout, state: { kind: 'complete' }, contents, modifiedMs }, lacksChecksum };
  }

  /** The random token gives the cluster new ids, so that not even etcd takes it for the former one. */
  private async beginCluster(revisionBump: number): Promise<void> {
    const { deps, config, layout } = this;
    const initialCluster = new Map([[config.name, config.advertisePeerUrls.map(({ href }) => href)]]);
    const initialClusterToken = nextUint64(deps.random).toString(16);
    const member = await describeNewCluster(deps, { ...config, initialCluster, initialClusterToken });
    await writeMembership(deps, layout, member, revisionBump);
    await startLog(deps, layout, member, deps.walShape?.segmentBytes);
  }
}
