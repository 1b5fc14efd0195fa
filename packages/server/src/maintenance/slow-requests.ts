import { decodeStored, etcdserverpb } from '@quorate/api';
import { type Counter, type Logger, latin1FromBytes, type Metrics } from '@quorate/base';
import { readV2Request } from '@quorate/state-machine';
import { formatDuration, formatTime } from '@quorate/text-formats';
import type { UnaryStats } from '@quorate/transport';

export interface SlowRequestsOptions {
  /** An entry whose apply, or a range whose response, takes longer than this is logged. */
  readonly warningApplyMs: number;
  /** A unary call that takes longer than this is logged. */
  readonly warningUnaryMs: number;
}

const rangePath = '/etcdserverpb.KV/Range';
const shownKeyBytesMax = 256;

/** Logs requests that took too long, in etcd's words. The log never contains values. */
export class SlowRequests {
  private readonly logger: Logger;
  private readonly options: SlowRequestsOptions;
  private readonly slowApplies: Counter;
  /** The duration above which {@link requestCompleted} may log a call. The caller can skip shorter calls. */
  readonly reportThresholdMs: number;

  constructor(deps: { readonly logger: Logger; readonly metrics: Metrics }, options: SlowRequestsOptions) {
    this.logger = deps.logger;
    this.options = options;
    this.slowApplies = deps.metrics.counter('etcd_server_slow_apply_total', 'The total number of slow apply requests.');
    this.reportThresholdMs = Math.min(options.warningApplyMs, options.warningUnaryMs);
  }

  /** Logs an applied entry that took too long. Call it for each entry. */
  applied(data: Uint8Array, tookMs: number): void {
    if (tookMs > this.options.warningApplyMs) this.logSlowApply(tookMs, '', describeEntry(data));
  }

  /** Logs a unary call that took too long. Call it for each call that took longer than {@link reportThresholdMs}. */
  requestCompleted({ path, address, startedWallMs, tookMs, requestBytes, responseBytes }: UnaryStats): void {
    if (path === rangePath && tookMs > this.options.warningApplyMs) this.logSlowApply(tookMs, 'read-only range ', path);
    if (tookMs <= this.options.warningUnaryMs) return;
    this.logger.warn('request stats', {
      'start time': formatTime(startedWallMs),
      'time spent': shown(tookMs),
      remote: address,
      'response type': path,
      'request size': requestBytes,
      'response size': responseBytes,
    });
  }

  private logSlowApply(tookMs: number, prefix: string, request: string): void {
    this.slowApplies.add(1);
    this.logger.warn('apply request took too long', {
      took: shown(tookMs),
      'expected-duration': formatDuration(this.options.warningApplyMs),
      prefix,
      request,
    });
  }
}

function shown(ms: number): string {
  return formatDuration(Math.round(ms * 1000) / 1000);
}

/** Describes the request in an entry with its keys and sizes. */
function describeEntry(data: Uint8Array): string {
  // etcd 3.4 and 3.5 write some entries as requests of the version 2 store, which are no InternalRaftRequest.
  if (readV2Request(data) !== undefined) return `v2 of ${data.length} bytes`;
  const { put, deleteRange, txn, ...others } = decodeStored(etcdserverpb.InternalRaftRequest, data);
  if (put !== undefined) return `put:<key:${text(put.key)} value_size:${put.value.length} >`;
  if (deleteRange !== undefined) {
    return `delete_range:<key:${text(deleteRange.key)} range_end:${text(deleteRange.rangeEnd)} >`;
  }
  if (txn !== undefined) {
    return `txn:<compares:${txn.compare.length} success:${txn.success.length} failure:${txn.failure.length} >`;
  }
  const found = Object.entries(others).find(([name, field]) => name !== 'header' && typeof field === 'object');
  return `${found?.[0] ?? 'unknown'} of ${data.length} bytes`;
}

function text(key: Uint8Array): string {
  return JSON.stringify(latin1FromBytes(key, 0, Math.min(key.length, shownKeyBytesMax)));
}
