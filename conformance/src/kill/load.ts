import { nextBelow, type Random } from '@quorate/base';
import type { Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import { applyChanges, type Change, hasEffect, type State } from './model.ts';

/** An acknowledged change, which is read again at its revision. */
export interface Acknowledged {
  readonly revision: number;
  readonly key: string;
  /** The value; undefined for a delete. */
  readonly value: string | undefined;
}

interface Request {
  readonly method: string;
  readonly request: Message;
  readonly changes: readonly Change[];
}

const KEYS_PER_WORKER = 8;
const GROUP_KEYS = 4;
const LARGE_VALUE_BYTES = 70_000;
const RECENT_MAX = 40;

/**
 * A client with its own keys and one request at a time. After a crash its keys must have the state after the last
 * acknowledged request or after the pending one, and none in between.
 */
export class Worker {
  readonly prefix: string;
  readonly lease: string;
  state: State = new Map();
  /** The pending request at the time of the crash. */
  pending: readonly Change[] | undefined;
  /** The revisions of the acknowledged requests of this round that changed something. */
  revisions: number[] = [];
  recent: Acknowledged[] = [];
  acknowledgedCompaction = 0;
  requests = 0;
  /** Tells whether the lease exists; a missing lease is granted again. */
  private hasLease = false;
  private sequence = 0;
  private readonly index: number;
  private readonly random: Random;

  constructor(index: number, random: Random) {
    this.index = index;
    this.random = random;
    this.prefix = `w${index}/`;
    this.lease = String(9000 + index);
  }

  private key(): string {
    return `${this.prefix}k${nextBelow(this.random, KEYS_PER_WORKER)}`;
  }

  private value(): string {
    const text = `${this.index}:${++this.sequence}:`;
    return nextBelow(this.random, 60) === 0 ? text.padEnd(LARGE_VALUE_BYTES, 'x') : text;
  }

  private put(): Request {
    const change: Change = {
      kind: 'put',
      key: this.key(),
      value: this.value(),
      lease: this.hasLease && nextBelow(this.random, 5) === 0 ? this.lease : '0',
    };
    return { method: 'KV.Put', request: putRequest(change), changes: [change] };
  }

  private deleteKey(): Request {
    const key = this.key();
    return { method: 'KV.DeleteRange', request: { key: Buffer.from(key) }, changes: [{ kind: 'delete', key }] };
  }

  /** Writes several keys and deletes one, in one transaction. */
  private group(): Request {
    const value = this.value();
    const puts = Array.from({ length: GROUP_KEYS }, (_, index): Change & { kind: 'put' } => ({
      kind: 'put',
      key: `${this.prefix}g${index}`,
      value,
      lease: '0',
    }));
    const removed = this.key();
    const success = [
      ...puts.map((change) => ({ request_put: putRequest(change) })),
      { request_delete_range: { key: Buffer.from(removed) } },
    ];
    return {
      method: 'KV.Txn',
      request: { compare: [{ key: Buffer.from(`${this.prefix}none`), target: 0, version: 0 }], success },
      changes: [...puts, { kind: 'delete', key: removed }],
    };
  }

  private revoke(): Request {
    return {
      method: 'Lease.LeaseRevoke',
      request: { ID: this.lease },
      changes: [{ kind: 'revoke', lease: this.lease }],
    };
  }

  private nextRequest(): Request {
    const form = nextBelow(this.random, 100);
    if (form < 55) return this.put();
    if (form < 68) return this.deleteKey();
    if (form < 97 || !this.hasLease) return this.group();
    return this.revoke();
  }

  /**
   * Sends requests until the server has crashed or `stop` returns true. Throws on errors that a crash does not explain.
   */
  async run(connection: Connection, stop: () => boolean): Promise<void> {
    this.revisions = [];
    this.pending = undefined;
    await this.ensureLease(connection);
    while (!stop()) {
      const request = this.nextRequest();
      this.pending = request.changes;
      const result = await connection.unary(request.method, request.request);
      if (!result.ok) {
        if (isLost(result.code)) return;
        throw new Error(`${request.method}: ${result.code} ${result.details}`);
      }
      this.acknowledge(request, Number((result.message.header as Message).revision));
      if (this.index === 0 && nextBelow(this.random, 80) === 0) await this.compact(connection);
      if (!this.hasLease) await this.ensureLease(connection);
    }
  }

  private acknowledge(request: Request, revision: number): void {
    this.requests++;
    this.pending = undefined;
    if (hasEffect(this.state, request.changes)) this.revisions.push(revision);
    this.state = applyChanges(this.state, request.changes, revision);
    for (const change of request.changes) {
      if (change.kind === 'revoke') this.hasLease = false;
      else this.recent.push({ revision, key: change.key, value: change.kind === 'put' ? change.value : undefined });
    }
    if (this.recent.length > RECENT_MAX) this.recent.splice(0, this.recent.length - RECENT_MAX);
  }

  private async ensureLease(connection: Connection): Promise<void> {
    const result = await connection.unary('Lease.LeaseGrant', { ID: this.lease, TTL: 100_000 });
    if (result.ok || result.details === 'etcdserver: lease already exists') this.hasLease = true;
    else if (!isLost(result.code)) throw new Error(`grant: ${result.code} ${result.details}`);
  }

  private async compact(connection: Connection): Promise<void> {
    const newest = this.revisions.at(-1) ?? 0;
    const revision = newest - 20;
    if (revision <= this.acknowledgedCompaction) return;
    const result = await connection.unary('KV.Compact', { revision });
    if (result.ok) this.acknowledgedCompaction = revision;
    else if (!isLost(result.code) && result.code !== 'OUT_OF_RANGE') throw new Error(`compact: ${result.details}`);
  }

  /** After a crash the lease may or may not exist. */
  forgetLease(): void {
    this.hasLease = false;
  }
}

function putRequest(change: Change & { kind: 'put' }): Message {
  return { key: Buffer.from(change.key), value: Buffer.from(change.value), lease: change.lease };
}

function isLost(code: string): boolean {
  return code === 'UNAVAILABLE' || code === 'CANCELLED' || code === 'DEADLINE_EXCEEDED' || code === 'INTERNAL';
}
