import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { instanceStatus } from '@quorate/api';
import { attempt, messageOf, utf8ToBytes } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import { writeFileDurably } from '@quorate/storage';
import { badArguments, onlyArgument } from '../../command-line/arguments.ts';
import type { Invocation } from '../../command-line/command.ts';
import { withExitCodes } from '../../utl/failures.ts';
import { compareSnapshots } from '../compare-snapshots.ts';
import { writeLog } from '../log.ts';
import { type Session, withSession } from '../session.ts';
import { lockPart, saveSnapshot, verify } from './snapshot.ts';

const dayMs = 86_400_000;

/** Each snapshot of a history provably continues the one before it. `PREFIX.json` holds a list of these. */
interface History {
  /** The instance id of the cluster. It is missing with etcd, and for a file that another command has saved. */
  readonly instance?: string | undefined;
  readonly files: readonly string[];
  /** A later snapshot has not continued the history. After a compaction, a second comparison could miss that. */
  readonly hasEnded?: boolean;
}

/** Saves a snapshot, and deletes the expired snapshots that a later, intact snapshot of their history replaces. */
export async function rotate(invocation: Invocation): Promise<void> {
  const prefix = onlyArgument(invocation, 'snapshot rotate expects one argument <prefix>');
  const retentionMs = invocation.flags.integer('retention-days') * dayMs;
  if (/(?:^|[\\/])\.{0,2}$/.test(prefix))
    throw badArguments('the prefix needs the beginning of a file name, as in /var/backups/etcd/snapshot');
  if (retentionMs === 0) throw badArguments('--retention-days must be at least 1');
  await withSession(invocation, (session) =>
    withExitCodes(async () => {
      const lock = await lockPart(prefix);
      await new Rotation(session, prefix, retentionMs).run().finally(() => lock.close());
    }),
  );
}

class Rotation {
  private readonly session: Session;
  private readonly prefix: string;
  private readonly retentionMs: number;

  constructor(session: Session, prefix: string, retentionMs: number) {
    this.session = session;
    this.prefix = prefix;
    this.retentionMs = retentionMs;
  }

  async run(): Promise<void> {
    const { session, prefix } = this;
    const start = `${basename(prefix)}-`;
    const names = (await readdir(dirname(prefix))).filter((name) => name.startsWith(start)).sort();
    // A killed run leaves these files, and they may fill the volume.
    for (const name of names)
      if (/\.db\.part(?:\.lock)?$/.test(name) && (await this.isExpired(name))) await rm(this.pathOf(name));
    const earlier = await this.readHistories(names.filter((name) => name.endsWith('.db')));
    let name = `${start}${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.db`;
    while (names.includes(name)) name = name.replace(/\.db$/, '+.db');
    const readInstance = async () => (await session.call(instanceStatus, instanceStatus.request.create())).instance;
    const instance = await readInstance();
    await saveSnapshot(session, this.pathOf(name));
    // The client may have moved to another member meanwhile.
    const saved = { instance: (instance === (await readInstance()) && instance) || undefined, files: [name] };
    const histories = await this.join(earlier, saved);
    await writeFileDurably(new NodeDisk(), `${prefix}.json`, utf8ToBytes(`${JSON.stringify(histories)}\n`));
    for (const history of histories) await this.prune(history, name);
  }

  private pathOf(name: string): string {
    return join(dirname(this.prefix), name);
  }

  private async isExpired(name: string): Promise<boolean> {
    return Date.now() - (await stat(this.pathOf(name))).mtimeMs >= this.retentionMs;
  }

  /** A file that the list lacks is a history of its own, so a lost or damaged list deletes nothing by mistake. */
  private async readHistories(names: readonly string[]): Promise<History[]> {
    const text = await readFile(`${this.prefix}.json`, 'utf8').catch(() => '');
    const present = (history: History) => ({ ...history, files: history.files.filter((one) => names.includes(one)) });
    const listed = attempt(() => (JSON.parse(text) as History[]).map(present)) ?? [];
    const others = names.filter((name) => !listed.some(({ files }) => files.includes(name)));
    return [...listed.filter(({ files }) => files.length > 0), ...others.map((name) => ({ files: [name] }))];
  }

  /** Adds the histories that the new snapshot continues to its own history. */
  private async join(earlier: readonly History[], saved: History): Promise<History[]> {
    const others: History[] = [];
    const files: string[] = [];
    for (const history of earlier) {
      const haveIds = history.instance !== undefined && saved.instance !== undefined;
      // The cluster may get its earlier volumes back, so another instance id does not end a history.
      if (history.hasEnded || (haveIds && history.instance !== saved.instance)) others.push(history);
      else {
        const [last, next] = [history.files.at(-1), saved.files[0]] as [string, string];
        // Old copies of the volumes have the same instance id, so the records must agree too.
        const result = await compareSnapshots(this.pathOf(last), this.pathOf(next)).catch(() => 'differs');
        if (result === 'continues' || (result === 'unknown' && haveIds)) files.push(...history.files);
        else others.push({ ...history, hasEnded: true });
      }
    }
    return [...others, { ...saved, files: [...files, ...saved.files] }];
  }

  private async prune({ files }: History, savedName: string): Promise<void> {
    const { program, timeoutMs } = this.session;
    const expired: string[] = [];
    for (const name of files.slice(0, -1)) if (await this.isExpired(name)) expired.push(name);
    let kept = files.length - 1;
    for (; expired.length > 0 && kept > 0 && files[kept] !== savedName; kept--) {
      const path = this.pathOf(files[kept] as string);
      const problem = await verify(path, timeoutMs).then(() => undefined, messageOf);
      if (problem === undefined) break;
      writeLog(program, 'warn', 'a snapshot is damaged, so the one before it stays', { path, error: problem });
    }
    for (const name of expired.filter((one) => files.indexOf(one) < kept)) {
      await rm(this.pathOf(name));
      writeLog(program, 'info', 'deleted an expired snapshot', { path: this.pathOf(name) });
    }
    if (files.includes(savedName)) return;
    const message = 'keeping the last snapshot of another cluster or history until you delete it';
    writeLog(program, 'warn', message, { path: this.pathOf(files[kept] as string) });
  }
}
