import { RandomChoices } from '../support/random-choices.ts';
import { bytes, OPEN_END } from './requests.ts';
import type { Message } from './services.ts';

/** The state of the store that the generator needs to draw edge cases. */
export interface StoreView {
  revision: number;
  compactRevision: number;
}

export interface GeneratedCall {
  readonly method: string;
  readonly request: Message;
  /** The response fields that may differ. */
  readonly masked?: readonly string[];
}

const KEYS: readonly Buffer[] = [
  ...['a', 'b', 'c', 'aa', 'ab', 'abc', 'b\0', 'b\0\0', 'z', '\xff', '\xff\xff', '\0', '\0\0'],
  ...['k/1', 'k/2', 'k/3', 'k/10', 'k/2/x'],
].map(bytes);
/** Additional keys for transactions, so that most of them do not use a key twice. */
const TXN_KEYS: readonly Buffer[] = Array.from({ length: 40 }, (_, index) =>
  bytes(`t/${String.fromCharCode(97 + index)}`),
);
const VALUES: readonly Buffer[] = [
  '',
  'v',
  'w',
  'v1',
  'v2',
  '\0',
  '\xff',
  'longer value of some bytes',
  'x'.repeat(300),
].map(bytes);
const LEASES: readonly string[] = ['1', '2', '3', '4', '77', '-5', '7587864523871234567'];

const LEASE_TTL_STEP_SECONDS = 500;

export class Generator extends RandomChoices {
  readonly view: StoreView = { revision: 1, compactRevision: 0 };
  /**
   * The overlap check of a transaction ignores deletes with an open end. The generator does not combine them with puts,
   * because that can crash etcd.
   */
  private txnMayPut = true;

  private key(): Buffer {
    return this.chance(2) ? bytes('') : this.pick(KEYS);
  }

  private txnKey(): Buffer {
    return this.chance(1) && this.chance(30) ? bytes('') : this.chance(75) ? this.pick(TXN_KEYS) : this.pick(KEYS);
  }

  private prefixEnd(key: Buffer): Buffer {
    const end = Buffer.from(key);
    for (let at = end.length - 1; at >= 0; at--) {
      const byte = end[at] ?? 0;
      if (byte < 0xff) {
        end[at] = byte + 1;
        return end.subarray(0, at + 1);
      }
    }
    return OPEN_END;
  }

  /** Draws an interval of any form: single key, prefix, open end, ordinary, empty or inverted. */
  interval(key: Buffer, openEnds = true): { key: Buffer; range_end: Buffer } {
    const interval = this.anyInterval(key);
    return openEnds || !interval.range_end.equals(OPEN_END) ? interval : { key, range_end: bytes('') };
  }

  private anyInterval(key: Buffer): { key: Buffer; range_end: Buffer } {
    const form = this.below(100);
    if (form < 40) return { key, range_end: bytes('') };
    if (form < 60) return { key, range_end: this.prefixEnd(key) };
    if (form < 72) return { key, range_end: OPEN_END };
    if (form < 80) return { key: OPEN_END, range_end: OPEN_END };
    if (form < 84) return { key, range_end: key };
    return { key, range_end: this.pick(KEYS) };
  }

  private readRevision(): number {
    const { revision, compactRevision } = this.view;
    const form = this.below(100);
    if (form < 50) return 0;
    if (form < 80) return compactRevision + this.below(Math.max(1, revision - compactRevision + 1));
    if (form < 88) return 1 + this.below(revision);
    if (form < 91) return revision + 1;
    if (form < 94) return compactRevision - 1;
    if (form < 97) return compactRevision;
    return -1;
  }

  /**
   * Draws a revision above the compacted one. At that revision the response depends on whether the compaction has
   * finished. The revision is not negative, which etcd treats as a revision before all keys.
   */
  private hashRevision(): number {
    const { revision, compactRevision } = this.view;
    const above = revision - compactRevision;
    return this.chance(40) || above <= 0 ? 0 : compactRevision + 1 + this.below(above + 1);
  }

  private bound(percent: number): number {
    if (!this.chance(percent)) return 0;
    return Math.max(0, this.view.revision - this.below(60));
  }

  range(key = this.key(), options: { historyReads?: boolean; sorted?: boolean; invalidSorts?: boolean } = {}): Message {
    const sorted = options.sorted !== false;
    const wrong = options.invalidSorts !== false && this.chance(3);
    const request = {
      ...this.interval(key),
      limit: this.pick([0, 0, 0, 0, 1, 1, 2, 3, 5, 100, -1]),
      revision: options.historyReads === false ? 0 : this.readRevision(),
      sort_order: sorted ? (wrong && this.chance(50) ? 7 : this.pick([0, 0, 0, 1, 1, 2, 2])) : 0,
      sort_target: sorted ? (wrong ? 100 : this.pick([0, 0, 0, 1, 2, 3, 4])) : 0,
      serializable: this.chance(40),
      keys_only: this.chance(15),
      count_only: this.chance(8),
      min_mod_revision: sorted ? this.bound(8) : 0,
      max_mod_revision: sorted ? this.bound(8) : 0,
      min_create_revision: sorted ? this.bound(8) : 0,
      max_create_revision: sorted ? this.bound(8) : 0,
    };
    // Without an order, etcd applies the limit before the sort (docs/differences.md).
    const isCutEarly = request.sort_order === 0 && request.sort_target !== 0 && request.limit > 0;
    return isCutEarly ? { ...request, sort_order: 1 } : request;
  }

  put(key = this.key()): Message {
    const ignoreValue = this.chance(6);
    const ignoreLease = this.chance(6);
    return {
      key,
      value: ignoreValue && !this.chance(10) ? bytes('') : this.pick(VALUES),
      lease: this.chance(25) && !(ignoreLease && this.chance(90)) ? this.pick(LEASES) : '0',
      prev_kv: this.chance(30),
      ignore_value: ignoreValue,
      ignore_lease: ignoreLease,
    };
  }

  deleteRange(key = this.key(), openEnds = true): Message {
    // Most deletes have a single key; otherwise the store stays empty.
    const interval = this.chance(65) ? { key, range_end: bytes('') } : this.interval(key, openEnds);
    return { ...interval, prev_kv: this.chance(40) };
  }

  private compare(): Message {
    const target = this.chance(1) ? 9 : this.below(5);
    const key = this.txnKey();
    const kind = this.chance(3) ? this.below(5) : target;
    const revision = this.chance(30) ? 0 : Math.max(0, this.view.revision - this.below(40));
    const operand = this.operand(kind, revision);
    return {
      result: this.chance(1) ? 9 : this.below(4),
      target,
      ...operand,
      ...(this.chance(25) ? this.interval(key) : { key }),
    };
  }

  private operand(kind: number, revision: number): Message {
    if (kind === 0) return { version: this.below(4) };
    if (kind === 1) return { create_revision: revision };
    if (kind === 2) return { mod_revision: revision };
    if (kind === 3) return { value: this.pick(VALUES) };
    if (kind === 4) return { lease: this.chance(50) ? '0' : this.pick(LEASES) };
    return {};
  }

  private operation(depth: number): Message {
    const form = this.below(100);
    if (form < 1 && this.chance(40)) return {};
    if (form < 30) {
      const range = this.range(this.txnKey(), { historyReads: this.chance(15), invalidSorts: this.chance(5) });
      return { request_range: range };
    }
    if (form < 38 + depth * 40 && depth < 2) return { request_txn: this.txnBody(depth + 1) };
    if (form < 85 && this.txnMayPut) return { request_put: this.put(this.txnKey()) };
    return { request_delete_range: this.deleteRange(this.txnKey(), !this.txnMayPut) };
  }

  private operations(depth: number): Message[] {
    return Array.from({ length: this.pick([0, 1, 1, 2, 2, 3, 4]) }, () => this.operation(depth));
  }

  private txnBody(depth: number): Message {
    return {
      compare: Array.from({ length: this.pick([0, 0, 1, 1, 2, 3]) }, () => this.compare()),
      success: this.operations(depth),
      failure: this.operations(depth),
    };
  }

  txn(): Message {
    this.txnMayPut = !this.chance(12);
    return this.txnBody(0);
  }

  /** Draws a transaction with only ranges, which members serve without a log entry. */
  readTxn(): Message {
    const ranges = (): Message[] =>
      Array.from({ length: this.below(4) }, () => ({
        request_range: this.range(this.txnKey(), { invalidSorts: this.chance(5) }),
      }));
    return {
      compare: Array.from({ length: this.below(3) }, () => this.compare()),
      success: ranges(),
      failure: ranges(),
    };
  }

  private grant(): Message {
    const index = this.below(LEASES.length);
    // The remaining times differ so much that their order does not depend on the time of the grant.
    const ttl = this.chance(3) ? 9_000_000_001 : LEASE_TTL_STEP_SECONDS * (index + 2);
    return { ID: LEASES[index], TTL: ttl };
  }

  /** Draws a call that changes something if it succeeds. */
  write(): GeneratedCall {
    const form = this.below(1000);
    if (form < 330) return { method: 'KV.Put', request: this.put() };
    if (form < 440) return { method: 'KV.DeleteRange', request: this.deleteRange() };
    if (form < 860) return { method: 'KV.Txn', request: this.txn() };
    if (form < 930) return { method: 'Lease.LeaseGrant', request: this.grant() };
    if (form < 960) return { method: 'Lease.LeaseRevoke', request: { ID: this.chance(10) ? '0' : this.pick(LEASES) } };
    if (form >= 975) return { method: 'KV.Put', request: this.put() };
    return { method: 'KV.Compact', request: { revision: this.compactRevision(), physical: this.chance(50) } };
  }

  private compactRevision(): number {
    const { revision, compactRevision } = this.view;
    const form = this.below(10);
    if (form < 6) return Math.max(1, compactRevision + this.below(Math.max(1, revision - compactRevision)));
    if (form < 7) return revision + 1;
    if (form < 8) return Math.max(1, compactRevision);
    return form < 9 ? Math.min(-1, compactRevision - 3) : revision;
  }

  /** Draws a call that changes nothing. */
  read(): GeneratedCall {
    const form = this.below(1000);
    if (form < 690) return { method: 'KV.Range', request: this.range() };
    if (form < 860) return { method: 'KV.Txn', request: this.readTxn() };
    if (form < 900) {
      const request = { ID: this.pick(LEASES), keys: this.chance(60) };
      return { method: 'Lease.LeaseTimeToLive', request, masked: ['TTL'] };
    }
    if (form < 925) return { method: 'Lease.LeaseLeases', request: {} };
    return { method: 'Maintenance.HashKV', request: { revision: this.hashRevision() } };
  }
}
