import { RecencyMap } from '@quorate/base';
import type { CommandKey } from '../format/entries.ts';
import { errorResult, resultBytes, type StoredResult } from '../format/values.ts';

export interface ClientSession {
  readonly clientId: string;
  /** The client's last command. */
  readonly sequence: number;
  /** It is undefined if an earlier build has proposed or stored the command. */
  readonly digest: number | undefined;
  readonly result: StoredResult;
}

/** All nodes must expire the same sessions, so these two numbers are a part of the format. */
export const clientsMax = 100_000;
const expiredAtOnce = 1_000;
/**
 * Above this size old results are dropped, and their sessions stay. The size of a result may differ between releases of
 * a codec, so it must not decide which commands are applied.
 */
const resultBytesMax = 64 * 1024 * 1024;

export const droppedResult = errorResult(
  'replica/invalid-result',
  'the command was applied before, but its result is no longer stored',
);

/**
 * The last command of each client that has a `clientId` (Raft thesis, section 6.3). The least recently used sessions
 * expire.
 */
export class ClientSessions {
  /** The oldest one is the first. */
  private readonly sessions = new RecencyMap<string, ClientSession>();
  private bytes = 0;

  get size(): number {
    return this.sessions.size;
  }

  list(): ClientSession[] {
    return Array.from(this.sessions, ([, session]) => session);
  }

  /** Calls `apply` unless the command may have been applied before. */
  applyOnce([clientId, sequence, digest]: CommandKey, apply: () => StoredResult): StoredResult {
    const last = this.sessions.get(clientId);
    if (last === undefined && sequence > 1) {
      return errorResult(
        'replica/session-expired',
        `the session of client ${clientId} has expired, or did not begin with sequence 1`,
      );
    }
    if (last !== undefined && sequence < last.sequence) {
      return errorResult('replica/stale-sequence', `client ${clientId} is already at sequence ${last.sequence}`);
    }
    const session = last?.sequence === sequence ? last : { clientId, sequence, digest, result: apply() };
    // A refused command also renews the session, because nodes of all builds must expire the same sessions.
    if (last !== undefined) this.remove(last);
    this.add(session);
    if (digest === undefined || digest === (session.digest ?? digest)) return session.result;
    return errorResult(
      'replica/other-command',
      `client ${clientId} has used sequence ${sequence} for another command, so this command is not applied. ` +
        'Repeat a command unchanged, and give a new command the next sequence or its own clientId.',
    );
  }

  add(session: ClientSession): void {
    this.sessions.set(session.clientId, session);
    this.bytes += resultBytes(session.result);
    if (this.sessions.size >= clientsMax + expiredAtOnce) this.expireOldest();
    if (this.bytes > resultBytesMax) this.dropOldestResults();
  }

  private remove({ clientId, result }: ClientSession): void {
    this.sessions.delete(clientId);
    this.bytes -= resultBytes(result);
  }

  private expireOldest(): void {
    for (const [, session] of this.sessions) {
      if (this.sessions.size <= clientsMax) return;
      this.remove(session);
    }
  }

  private dropOldestResults(): void {
    for (const [, session] of this.sessions) {
      if (this.bytes <= resultBytesMax / 2) return;
      const freed = resultBytes(session.result) - resultBytes(droppedResult);
      if (freed <= 0) continue;
      this.sessions.replace(session.clientId, { ...session, result: droppedResult });
      this.bytes -= freed;
    }
  }
}
