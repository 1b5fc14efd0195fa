import { equalBytes } from '@quorate/base';
import type { Timeline } from '../catalog/timeline.ts';
import { comparePlaces, emptyManifest, encodeManifest, type Manifest, mergeManifests } from '../format/manifest.ts';
import { manifestName, parseSnapshot } from '../format/names.ts';
import { isInSpan } from '../format/users.ts';
import type { RunClock } from './clocks.ts';
import type { JobContext } from './contract.ts';
import type { Scope } from './scope.ts';

/** A full target takes no manifest, and only the retention can make room. */
export const manifestWaitMs = 2_000;

const areEqual = (a: Manifest, b: Manifest): boolean => equalBytes(encodeManifest(a), encodeManifest(b));

/** Holds the manifest of the timeline that a job writes, and keeps it in the target. */
export class ManifestKeeper {
  private readonly deps: JobContext & { readonly run: RunClock };
  private readonly id: string;
  private readonly scope: Scope;
  private content = mergeManifests(emptyManifest, {});
  private saved: Manifest | undefined;
  /** The next manifest replaces these files. */
  private readonly merged = new Set<string>();

  constructor(deps: ManifestKeeper['deps'], id: string, scope: Scope) {
    this.deps = deps;
    this.id = id;
    this.scope = scope;
  }

  get current(): Manifest {
    return this.content;
  }

  get isSaved(): boolean {
    return this.saved === this.content;
  }

  add(change: Partial<Manifest>): void {
    this.replace(mergeManifests(this.content, change));
  }

  /**
   * Takes in what the target has: the manifests of other jobs, and snapshots that no manifest has.
   * @param before the manifest that was saved when the listing began
   * @param timelines the names of all timelines
   */
  takeListing(listed: Timeline, before: Manifest | undefined, timelines?: ReadonlySet<string>): void {
    const { run } = this.deps;
    run.see(listed.runMs);
    for (const { name } of listed.manifestFiles) this.merged.add(name);
    const known = mergeManifests(this.content, listed.manifest);
    const entered = new Set(known.snapshots.map(({ name }) => name));
    const stored = new Set(listed.stored.snapshots.map(({ name }) => name));
    const unknown = listed.stored.snapshots.filter(({ name }) => !entered.has(name));
    const snapshots = unknown.map(({ name, high, bytes }) => ({ name, high, bytes, runMs: run.next(), members: [] }));
    const all = mergeManifests(known, { snapshots });
    // An expired snapshot stays in the manifest until it is gone, because it would otherwise count as the newest of its
    // revision.
    const kept = all.snapshots.filter((one) => stored.has(one.name) || comparePlaces(one, all.keptFrom) >= 0);
    const files = kept.map((entry) => ({ ...parseSnapshot(entry), span: entry.span }));
    const isStored = (name: string) => stored.has(name) || listed.stored.segments.some((file) => file.name === name);
    const damaged = all.damaged?.filter(isStored);
    const content = {
      ...all,
      snapshots: kept,
      users: all.users.filter(
        (span) => span.until.revision >= all.keptFrom.high && files.some((file) => isInSpan(file, span)),
      ),
      predecessors: all.predecessors.filter(({ timeline }) => timelines?.has(timeline) ?? true),
      damaged: damaged?.length ? damaged : undefined,
    };
    if (before !== undefined && before === this.saved && !areEqual(listed.manifest, before)) this.saved = undefined;
    this.replace(content);
    if (listed.manifestFiles.length === 1 && areEqual(listed.manifest, content)) this.saved = this.content;
  }

  /** @returns false if the manifest is not saved after the time */
  async whenSaved(timeoutMs = Infinity): Promise<boolean> {
    await this.scope.until(() => this.isSaved, timeoutMs);
    return this.isSaved;
  }

  /** Runs until the scope ends. */
  async run(): Promise<never> {
    const { report, run, store, wall } = this.deps;
    for (;;) {
      await this.scope.until(() => !this.isSaved);
      await report.retry('manifest', this.scope, async () => {
        const [content, replaced] = [this.content, [...this.merged]];
        const name = manifestName(this.id, run.next(), wall.read().job);
        await store.write(name, encodeManifest(content));
        this.saved = content;
        this.merged.add(name);
        for (const name of replaced) this.merged.delete(name);
        this.scope.wake();
        // The job may lack the permission to remove files, which the retention reports.
        await store.remove(replaced).catch(() => {});
      });
    }
  }

  private replace(content: Manifest): void {
    if (!areEqual(content, this.content)) this.content = content;
    this.scope.wake();
  }
}
