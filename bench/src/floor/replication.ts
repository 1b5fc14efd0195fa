import type { Socket } from 'node:net';
import type { Files } from './files.ts';
import { send, Type } from './peer.ts';

/** An entry begins with its whole length, in 4 bytes. */
export const entryLengthBytes = 4;
const heartbeatMs = 100;

/** Exchanges the messages of raft among one or three members, of which member 0 always leads and none fails. */
export class Replication {
  /** The sockets to the other members, by their number. */
  readonly peers = new Map<number, Socket>();
  private readonly isLeader: boolean;
  private readonly files: Files;
  private readonly apply: (entry: Buffer) => void;
  private proposals: Buffer[] = [];
  private unwritten: Buffer[] = [];
  private readonly unapplied: Buffer[] = [];
  private durable = 0;
  private acknowledged = 0;
  private applied = 0;
  private commit = 0;
  private isWriting = false;
  private isScheduled = false;
  private lastRead = 0;
  private readonly reads = new Map<number, () => void>();

  constructor(own: number, files: Files, apply: (entry: Buffer) => void) {
    this.isLeader = own === 0;
    this.files = files;
    this.apply = apply;
    if (this.isLeader) setInterval(() => this.broadcast(Type.heartbeat, 0), heartbeatMs);
  }

  propose(entry: Buffer): void {
    this.proposals.push(entry);
    this.schedule();
  }

  /** Confirms the leader. It does not wait for entries, which the loads tolerate. */
  read(done: () => void): void {
    this.reads.set(++this.lastRead, done);
    if (this.isLeader) this.broadcast(Type.heartbeat, this.lastRead);
    else this.sendTo(0, Type.readIndex, this.lastRead);
  }

  receive(from: number, type: number, number: number, payload: Buffer): void {
    // At the start, a heartbeat can arrive before its sender has connected for the response.
    if (!this.peers.has(from)) return;
    if (type === Type.heartbeat) this.sendTo(from, Type.heartbeatResponse, number);
    else if (type === Type.readIndex) this.sendTo(from, Type.readIndexResponse, number);
    else if (type === Type.heartbeatResponse || type === Type.readIndexResponse) {
      this.reads.get(number)?.();
      this.reads.delete(number);
    } else {
      if (type === Type.appended) this.acknowledged = Math.max(this.acknowledged, number);
      if (type === Type.append) this.commit = number;
      const entries = type === Type.propose ? this.proposals : this.unwritten;
      for (let at = 0; at < payload.length; at += payload.readUInt32BE(at))
        entries.push(payload.subarray(at, at + payload.readUInt32BE(at)));
      if (type === Type.propose) this.schedule();
      else this.turn();
    }
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    setImmediate(() => {
      this.isScheduled = false;
      this.turn();
    });
  }

  private turn(): void {
    const proposals = this.isLeader && this.isWriting ? [] : this.proposals.splice(0);
    if (this.isLeader) {
      const commit = this.peers.size === 0 ? this.durable : Math.min(this.durable, this.acknowledged);
      if (commit > this.commit || proposals.length > 0) this.broadcast(Type.append, commit, proposals);
      this.commit = commit;
      this.unwritten.push(...proposals);
    } else if (proposals.length > 0) this.sendTo(0, Type.propose, 0, proposals);
    if (!this.isWriting && this.unwritten.length > 0) this.persist(this.unwritten.splice(0));
    this.applyCommitted();
  }

  private persist(entries: readonly Buffer[]): void {
    this.isWriting = true;
    this.files.append(entries, () => {
      this.isWriting = false;
      this.durable += entries.length;
      this.unapplied.push(...entries);
      if (!this.isLeader) this.sendTo(0, Type.appended, this.durable);
      this.turn();
    });
  }

  private applyCommitted(): void {
    const count = Math.min(this.commit, this.durable) - this.applied;
    this.applied += count;
    for (const entry of this.unapplied.splice(0, count)) this.apply(entry);
  }

  private broadcast(type: number, number: number, entries?: readonly Buffer[]): void {
    for (const socket of this.peers.values()) send(socket, type, number, entries);
  }

  private sendTo(member: number, type: number, number: number, entries?: readonly Buffer[]): void {
    send(this.peers.get(member) as Socket, type, number, entries);
  }
}
