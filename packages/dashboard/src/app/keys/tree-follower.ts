import { type Signal, signal } from '@preact/signals';
import type { Clock } from '@quorate/base';
import type { ByteString } from '../../gateway/bytes.ts';
import { isFailure } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { permittedReader, type RangeReader } from '../../gateway/readable-ranges.ts';
import type { KeyTree } from './key-tree.ts';
import { RequestBudget } from './request-budget.ts';
import type { TreeSizes } from './tree-sizes.ts';

/** Each request renews a token. The follower stops using the token after this time without input, so it can expire. */
export const inactiveMsMax = 5 * 60_000;
/** The page tells the user about a pause that is longer than this. */
const silentPauseMsMax = 5_000;

export type FollowerState =
  { readonly kind: 'following' | 'throttled' | 'inactive' } | { readonly kind: 'failed'; readonly error: unknown };

export interface TreeFollowerDeps {
  readonly gateway: Gateway;
  readonly tree: KeyTree;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly isHidden: () => boolean;
}

/**
 * Reads the visible folders of a tree again when the revision of the cluster changes. It uses no watch, because a watch
 * sends every value that is written, and its cost grows with the rate of writes.
 */
export class TreeFollower {
  readonly state: Signal<FollowerState> = signal({ kind: 'following' });
  private readonly deps: TreeFollowerDeps;
  private readonly treeBudget: RequestBudget;
  /** The sizes have their own budget, so that a slow measurement does not cause a pause of the tree. */
  private readonly sizesBudget: RequestBudget;
  private readonly controller = new AbortController();
  /** The folders whose rows have changed since they were measured. */
  private readonly unmeasured = new Set<ByteString>();
  /** The reader remembers the ranges of a restricted user, which saves a denied request for each folder. */
  private reader: { readonly token: string; readonly read: RangeReader } | undefined;
  private rejectedToken: string | undefined;
  private lastInputMs: number;
  private isReading = false;

  constructor(deps: TreeFollowerDeps) {
    this.deps = deps;
    this.treeBudget = new RequestBudget(deps);
    this.sizesBudget = new RequestBudget(deps);
    this.lastInputMs = deps.clock.nowMs();
  }

  readonly handleInput = (): void => {
    this.lastInputMs = this.deps.clock.nowMs();
  };

  stop(): void {
    this.controller.abort();
  }

  /** Reads as many outdated folders as the budget allows. The next call continues with the other folders. */
  async catchUp(revision: number, sizes?: TreeSizes): Promise<void> {
    const { gateway, clock } = this.deps;
    const { token } = gateway;
    if (this.isReading || token === this.rejectedToken) return;
    if (token !== '' && clock.nowMs() - this.lastInputMs > inactiveMsMax) {
      this.state.value = { kind: 'inactive' };
      return;
    }
    this.isReading = true;
    try {
      await this.readFolders(revision, token);
      if (sizes !== undefined) await this.measureFolders(sizes);
    } catch (error) {
      this.reader = undefined;
      if (isFailure(error, 'login')) this.rejectedToken = token;
      // A compaction can overtake a read of several requests. The next call reads at a newer revision.
      if (!isFailure(error, 'compacted')) this.state.value = { kind: 'failed', error };
    } finally {
      this.isReading = false;
    }
  }

  private mayRead(budget: RequestBudget): boolean {
    return budget.pauseMs === 0 && !this.deps.isHidden() && !this.controller.signal.aborted;
  }

  private async readFolders(revision: number, token: string): Promise<void> {
    const { tree } = this.deps;
    if (this.reader?.token !== token)
      this.reader = { token, read: permittedReader(this.treeBudget.gateway, this.controller.signal) };
    const done = new Set<ByteString>();
    // Each read can add and remove visible folders.
    const next = () => tree.outdatedFolders(revision).find((prefix) => !done.has(prefix));
    for (let prefix = next(); prefix !== undefined && this.mayRead(this.treeBudget); prefix = next()) {
      done.add(prefix);
      if (await tree.reread(prefix, this.reader.read)) this.unmeasured.add(prefix);
    }
    // The state stays during a pause, so that its note does not flicker.
    if (this.treeBudget.pauseMs > silentPauseMsMax) this.state.value = { kind: 'throttled' };
    else if (done.size > 0 || next() === undefined) this.state.value = { kind: 'following' };
  }

  private async measureFolders(sizes: TreeSizes): Promise<void> {
    for (const prefix of this.unmeasured) {
      if (!this.mayRead(this.sizesBudget)) return;
      // The old sizes stay after a failure, which says nothing about the rows.
      await sizes.remeasure(prefix, this.sizesBudget.gateway).catch(() => {});
      this.unmeasured.delete(prefix);
    }
  }
}
