import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type History, historyOf, instanceStatus, mayBeSameHistory } from '@quorate/api';
import { attempt, messageOf, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import type { Client } from '@quorate/client';
import { compareFiles } from '@quorate/recovery';
import { writeFileDurably } from '@quorate/storage';
import { badArguments, onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { withExitCodes } from '../../utl/failures.ts';
import { writeLog } from '../log.ts';
import { type Session, withSession } from '../session.ts';
import { chooseDeleted, joinHistories, type SnapshotHistory } from '../snapshot-histories.ts';
import { lockPart, type SnapshotSource, saveSnapshot, verify } from './snapshot.ts';

const dayMs = 86_400_000;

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
    const { member, instance } = await chooseMember(session);
    await saveSnapshot(session, this.pathOf(name), member);
    // A proxy may have moved to another member meanwhile.
    const { instance: after } = await readStatus(session, member.client);
    const saved = { instance: instance === after ? instance : undefined, files: [name] };
    const deps = { disk: new NodeDisk(), clock: new NodeClock() };
    const compare = (last: string, next: string) => compareFiles(deps, this.pathOf(last), this.pathOf(next));
    const histories = await joinHistories(earlier, saved, compare);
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
  private async readHistories(names: readonly string[]): Promise<SnapshotHistory[]> {
    const text = await readFile(`${this.prefix}.json`, 'utf8').catch(() => '');
    const present = (history: SnapshotHistory) => ({
      ...history,
      files: history.files.filter((one) => names.includes(one)),
    });
    const listed = attempt(() => (JSON.parse(text) as SnapshotHistory[]).map(present)) ?? [];
    const others = names.filter((name) => !listed.some(({ files }) => files.includes(name)));
    return [...listed.filter(({ files }) => files.length > 0), ...others.map((name) => ({ files: [name] }))];
  }

  private async prune(history: SnapshotHistory, savedName: string): Promise<void> {
    const { program, timeoutMs } = this.session;
    const isIntact = async (name: string) => {
      const path = this.pathOf(name);
      const error = await verify(path, timeoutMs).then(() => undefined, messageOf);
      if (error !== undefined)
        writeLog(program, 'warn', 'a snapshot is damaged, so the one before it stays', { path, error });
      return error === undefined;
    };
    const { deleted, kept } = await chooseDeleted(history, {
      isExpired: (name) => this.isExpired(name),
      isIntact: async (name) => name === savedName || isIntact(name),
    });
    for (const name of deleted) {
      await rm(this.pathOf(name));
      writeLog(program, 'info', 'deleted an expired snapshot', { path: this.pathOf(name) });
    }
    if (history.files.includes(savedName)) return;
    const message = 'keeping the last snapshot of another cluster or history until you delete it';
    writeLog(program, 'warn', message, { path: this.pathOf(kept) });
  }
}

async function readStatus(session: Session, client: Client) {
  const status = await session
    .tryCall(client, instanceStatus, instanceStatus.request.create())
    .catch((error: unknown) => {
      throw session.failure(error, {});
    });
  return { ...historyOf(status), status };
}

/** Returns the sound member with the newest data among the endpoints. */
async function chooseMember(session: Session): Promise<{ member: SnapshotSource; instance?: string | undefined }> {
  const ask = async (endpoint: string) => {
    const client = session.connect([endpoint]);
    return { member: { endpoint, client }, ...(await readStatus(session, client)) };
  };
  const asked = session.endpoints.map(ask);
  const answers = (await Promise.allSettled(asked)).flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  // If no member responds, the command fails with the error of the first endpoint.
  const first = answers[0] ?? (await (asked[0] as ReturnType<typeof ask>));
  const idsOf = ({ clusterId, instance }: History) => ({ clusterId, instance });
  const foreign = answers.find((one) => !mayBeSameHistory(idsOf(first), idsOf(one)));
  if (foreign !== undefined)
    throw new ExitError(
      exitCodes.failure,
      `${first.member.endpoint} and ${foreign.member.endpoint} have different histories: give the endpoints of one cluster`,
    );
  const rank = ({ status: { errors, header, isLearner } }: typeof first) =>
    Number(isLearner || errors.some((text) => text.includes(`memberID:${header?.memberId} alarm:CORRUPT`)));
  return (
    answers.toSorted((a, b) => rank(a) - rank(b) || b.status.raftAppliedIndex - a.status.raftAppliedIndex)[0] ?? first
  );
}
