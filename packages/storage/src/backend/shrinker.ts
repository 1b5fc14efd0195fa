import { hasCode } from '@quorate/base';
import type { Database, ShrinkSteps } from '@quorate/bbolt';
import type { ShrinkResult } from './backend.ts';
import type { BackendHost } from './backend-host.ts';

interface ShrinkerDeps {
  readonly host: BackendHost;
  /** Tells whether the file is about to be replaced or closed. */
  readonly mustEnd: () => boolean;
}

/** Shrinks the file of a backend in place. Its steps alternate with the commits of batches. */
export class Shrinker {
  private readonly host: BackendHost;
  private readonly mustEnd: () => boolean;
  private readonly slackBytes: number | undefined;
  private running: Promise<ShrinkResult> | undefined;

  constructor(deps: ShrinkerDeps, slackBytes: number | undefined) {
    this.host = deps.host;
    this.mustEnd = deps.mustEnd;
    this.slackBytes = slackBytes;
  }

  /** Runs a pass, or joins the running one. */
  run(): Promise<ShrinkResult> {
    this.running ??= this.pass().finally(() => {
      this.running = undefined;
    });
    return this.running;
  }

  private async pass(): Promise<ShrinkResult> {
    const { host } = this;
    const database = host.database();
    const bytesBefore = database.sizeBytes;
    const steps = database.shrink(this.slackBytes);
    try {
      let hasMore = !this.mustEnd();
      if (hasMore) await host.commit();
      while (hasMore) hasMore = await host.withCommitsPaused(() => this.step(database, steps));
    } catch (error) {
      // A backend that has failed has reported that through onFatal.
      if (host.isWritable()) throw error;
    } finally {
      await steps.return();
    }
    return { bytesBefore, bytesAfter: host.database().sizeBytes };
  }

  /** @returns whether another step follows. */
  private async step(database: Database, steps: ShrinkSteps): Promise<boolean> {
    if (this.mustEnd() || database !== this.host.database()) return false;
    try {
      const { done } = await steps.next();
      this.host.switchTo(database);
      return done !== true;
    } catch (error) {
      throw hasCode(error, 'bbolt/failed') ? this.host.fail(error) : error;
    }
  }
}
