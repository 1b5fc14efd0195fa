import type { TestContext } from 'node:test';
import {
  CodedError,
  concatBytes,
  type Logger,
  latin1FromBytes,
  MemoryDisk,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { BucketId } from '@quorate/storage';
import type { BackupStore } from '../backup-store.ts';
import { periodsOf } from '../catalog/periods.ts';
import { loadUsersSpans, type UsersGap, usersGapsOf } from '../catalog/saved-users.ts';
import type { JobTiming } from '../job/contract.ts';
import { createDecoding } from '../node/coding.ts';
import { type BackupOptions, openBackup } from '../node/start-backup.ts';
import { chooseUsers } from '../restore/choose-users.ts';
import type { Moment, RestoreDeps } from '../restore/contract.ts';
import { loadTimelines, withPlan } from '../restore/plan.ts';
import { withKeys } from '../restore/read-keys.ts';
import { type Verdict, verify } from '../restore/verify.ts';
import { withStore } from '../restore/with-store.ts';
import { writeDatabase } from '../restore/write-database.ts';

const timing: JobTiming = {
  probeMs: 10,
  idleMs: 50,
  mergeMs: 300_000,
  usersMs: 20,
  confirmMs: 5_000,
  listMs: 30,
  checkMs: 3_600_000,
  retryMs: 5,
  proxySilenceMs: 500,
  stallMs: 5_000,
};

/** A target in memory, with the jobs and restores that use it. */
export class BackupSetup {
  readonly files = new Map<string, Uint8Array>();
  readonly warnings: string[] = [];
  readonly clock = new NodeClock();
  readonly archived = new Set<string>();
  isAway = false;
  bytesMax = Infinity;
  identities: string[] = [];
  private readonly logger: Logger = {
    ...silentLogger,
    warn: (message, fields) => this.warnings.push(`${message} ${JSON.stringify(fields ?? {})}`),
  };

  private readonly t: TestContext;

  /** Its jobs stop when the test ends. */
  constructor(t: TestContext) {
    this.t = t;
  }

  /** Each has its own `close`, which stands for a kill if the job still runs. */
  openStore(): BackupStore {
    const { files, archived } = this;
    let isClosed = false;
    const check = () => {
      if (this.isAway || isClosed) throw new CodedError('backup/store', 'the store is away');
    };
    return {
      location: 'memory',
      async list(folder) {
        check();
        const below = [...files].filter(([name]) => name.startsWith(`${folder}/`));
        const folders = folder === '' ? [...new Set([...files.keys()].map((name) => name.split('/')[0] ?? ''))] : [];
        return {
          folders,
          files: below.map(([name, { length }]) => ({ name, bytes: length, isArchived: archived.has(name) })),
        };
      },
      async *read(name) {
        const content = files.get(name);
        if (content === undefined) throw new CodedError('backup/not-found', name);
        yield content;
      },
      write: async (name, content) => {
        const chunks: Uint8Array[] = [];
        for await (const chunk of content instanceof Uint8Array ? [content] : content) chunks.push(chunk);
        check();
        if (concatBytes(chunks).length > this.bytesMax) throw new CodedError('backup/store', 'the store is full');
        files.set(name, concatBytes(chunks));
      },
      async remove(names) {
        check();
        for (const name of names) files.delete(name);
      },
      async removeUnfinished() {},
      close() {
        isClosed = true;
      },
    };
  }

  async open(client: BackupOptions['client'], options?: Partial<BackupOptions>, times?: Partial<JobTiming>) {
    const all = { client, to: 'memory', intervalMs: 5, hashIntervalMs: 0, logger: this.logger, ...options };
    const setup = { waitsAtStart: true, timing: { ...timing, ...times }, store: this.openStore(), clock: this.clock };
    const { backup, job } = await openBackup(all, setup);
    this.t.after(() => job.stop(0));
    return backup;
  }

  /** Starts a job, and waits until it has saved the cluster. */
  async start(...args: Parameters<BackupSetup['open']>) {
    const backup = await this.open(...args);
    await backup.flush();
    return backup;
  }

  names(kind: 'snapshots' | 'changes' | 'hashes'): string[] {
    return [...this.files.keys()].filter((name) => name.includes(`/${kind}/`)).sort();
  }

  async deps(): Promise<RestoreDeps> {
    const decoding = await createDecoding(this.identities);
    const machine = { disk: new MemoryDisk(), clock: this.clock, random: new SeededRandom(1) };
    return { ...machine, store: this.openStore(), decoding, logger: this.logger, showTime: String };
  }

  /** Restores a moment. @returns its keys as `key=value`, with the TTL of their lease after a slash */
  async keysAt(moment: Moment = {}): Promise<string[]> {
    const deps = await this.deps();
    await withPlan(deps, moment, (plan) => writeDatabase(deps, plan, '/db'));
    return withKeys(deps, '/db', async (keys) => {
      const lines: string[] = [];
      for await (const page of keys.pages(new Uint8Array(0))) {
        for (const { key, value, lease } of page) {
          lines.push(
            `${Buffer.from(key)}=${Buffer.from(value)}${lease === 0n ? '' : `/${keys.grantedSeconds(lease)}`}`,
          );
        }
      }
      return lines;
    });
  }

  /** Restores a moment. @returns the names of its users, and why they may not be those of the moment */
  async usersAt(moment: Moment = {}) {
    const deps = await this.deps();
    const { doubt, alternatives } = await withPlan(deps, moment, async (plan) => {
      const choice = await chooseUsers(deps, plan, moment);
      await writeDatabase(deps, { ...plan, usersFrom: choice.snapshot }, '/db');
      return choice;
    });
    const names: string[] = [];
    await withStore(deps, '/db', async (_, backend) =>
      backend.range(
        BucketId.authUsers,
        Uint8Array.of(0),
        undefined,
        1_000,
        (key) => void names.push(latin1FromBytes(key)),
      ),
    );
    return { names, ...(doubt !== undefined && { doubt, alternatives }) };
  }

  /** Returns the times without saved users that `list` would show. */
  async usersGaps(): Promise<UsersGap[]> {
    const deps = await this.deps();
    const [timeline] = await loadTimelines(deps, undefined);
    if (timeline === undefined) return [];
    const spans = await loadUsersSpans(deps.store, timeline);
    return periodsOf(timeline).flatMap((period) => usersGapsOf(period, spans));
  }

  async verify(): Promise<Verdict[]> {
    const deps = await this.deps();
    const verdicts: Verdict[] = [];
    for await (const verdict of verify(deps, await loadTimelines(deps, undefined), true, '/db')) verdicts.push(verdict);
    return verdicts;
  }
}
