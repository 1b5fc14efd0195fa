import { GrpcStatus, loadMethods, services } from '@quorate/api';
import type { Clock, Histogram } from '@quorate/base';
import { type Call, type CallMeter, type GrpcType, grpcStatusNames } from '@quorate/transport';
import type { Client, ClientTable } from './client-table.ts';
import type { Prefix, PrefixTable } from './prefix-table.ts';
import { type RequestSummary, requestReaders } from './request-summary.ts';
import type { Sampler } from './sampler.ts';
import type { SlowestRequests } from './slowest-requests.ts';
import { Tally } from './tally.ts';

/** The parts that the meters of all calls share. */
export interface MeterDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  /** Its field has the time on the event loop of the entry that was applied last. */
  readonly machine: { readonly lastEntryMs: number };
  readonly clients: ClientTable;
  readonly prefixes: PrefixTable;
  readonly summary: RequestSummary;
  readonly sampler: Sampler;
  readonly slowest: SlowestRequests;
  readonly latency: Histogram;
}

/** These calls wait for other clients or visit all keys, so their duration says nothing about the member. */
const longPaths = [services.Lock.methods.Lock.path, services.Election.methods.Campaign.path, loadMethods.Sizes.path];

export class Method extends Tally {
  readonly name: string;
  readonly reader: ReturnType<typeof requestReaders.get>;
  readonly isStream: boolean;
  readonly hasLatency: boolean;

  constructor(path: string, type: GrpcType) {
    super();
    // The health service also has a method Watch.
    const group = path.startsWith(`/${services.Health.name}/`) ? 'Health' : '';
    this.name = group + path.slice(path.lastIndexOf('/') + 1);
    this.reader = requestReaders.get(path);
    this.isStream = type !== 'unary';
    this.hasLatency = !this.isStream && !longPaths.includes(path);
  }
}

/** Adds the load of a call to the rows of its method, its client and its prefix. */
export class RequestMeter implements CallMeter {
  private readonly deps: MeterDeps;
  private readonly method: Method;
  private readonly call: Call;
  private client: Client | undefined;
  private prefix: Prefix | undefined = undefined;
  private watchedKey = '';
  private isLight = false;
  private isWrite = false;
  /** See {@link Sampler.nextWeight}. */
  private weight = 1;
  /** The number of open calls of {@link enter}. */
  private depth = 0;
  private enteredMs = 0;
  private loopMs = 0;
  /** The time that the rows do not have yet. A light unary call changes its rows only once, at its end. */
  private uncountedMs = 0;
  private requestBytes = 0;
  private responseBytes = 0;

  constructor(deps: MeterDeps, method: Method, call: Call, client?: Client) {
    this.deps = deps;
    this.method = method;
    this.call = call;
    this.client = client;
  }

  received(message: Uint8Array): void {
    const { method } = this;
    const { summary, sampler } = this.deps;
    summary.read(method.reader, message);
    this.setRequest(message, summary, summary.isLight ? sampler.nextWeight(method, this.currentClient(true)) : 1);
    this.count(1, 0, 0, 0);
    this.enter();
  }

  /** Sets the request for which the following time and responses count. */
  setRequest(message: Uint8Array, { start, end, isLight, isWrite }: RequestSummary, weight: number): void {
    this.isLight = isLight;
    this.isWrite = isWrite;
    this.requestBytes = message.length;
    this.weight = weight;
    this.prefix = weight > 0 && start < end ? this.deps.prefixes.find(message, start, end, isLight) : undefined;
    this.watchedKey = '';
  }

  enter(): void {
    if (this.depth++ === 0 && this.weight > 0) this.enteredMs = this.deps.clock.nowMs();
  }

  leave(): void {
    // The end of the call has stopped the time.
    if (this.depth === 0 || --this.depth > 0 || this.weight === 0) return;
    this.addTime(this.deps.clock.nowMs() - this.enteredMs);
    if (!this.isLight || this.method.isStream) this.count(0, 0, 0, 0);
  }

  sent(bytes: number): void {
    if (this.method.isStream) this.count(0, 0, bytes, 0);
    else this.responseBytes = bytes;
  }

  ended(code: number, tookMs: number): void {
    const { method } = this;
    if (this.depth > 0) {
      this.depth = 1;
      this.leave();
    }
    const errors = code === GrpcStatus.OK || code === GrpcStatus.Canceled ? 0 : 1;
    const isWritten = this.isWrite && errors === 0;
    this.count(method.isStream ? 0 : 1, errors, this.responseBytes, isWritten ? this.requestBytes : 0);
    if (this.isWrite && !isWritten && this.weight > 1) this.subtractFailedPuts();
    if (!method.hasLatency || this.weight === 0) return;
    this.deps.latency.observe(tookMs, this.weight);
    if (tookMs > this.deps.slowest.thresholdMs) this.recordSlow(code, tookMs);
  }

  /** Adds the time of the entry that was applied last, which must be the entry of this call. */
  entryApplied(): void {
    if (this.weight > 0) this.addTime(this.deps.machine.lastEntryMs);
  }

  /** The next responses have the events of a watcher with this latin1 key. */
  selectWatcher(key: string): void {
    if (key === this.watchedKey) return;
    this.watchedKey = key;
    this.prefix = this.deps.prefixes.findWatched(key);
  }

  /** The puts without a meter count as written when they arrive. A failed put of the sample stands for some of them. */
  private subtractFailedPuts(): void {
    const bytes = (this.weight - 1) * this.requestBytes;
    this.method.writtenBytes -= bytes;
    this.currentClient(true).writtenBytes -= bytes;
  }

  private addTime(tookMs: number): void {
    this.loopMs += tookMs;
    this.uncountedMs += tookMs * this.weight;
  }

  private currentClient(isLight: boolean): Client {
    if (this.client === undefined || this.client.isRemoved)
      this.client = this.deps.clients.find(this.call, this.method.isStream, isLight);
    return this.client;
  }

  private count(requests: number, errors: number, readBytes: number, writtenBytes: number): void {
    const { uncountedMs, weight } = this;
    this.uncountedMs = 0;
    // The errors and response bytes of a put in the sample also count for the puts that have no meter.
    const resultWeight = this.isWrite ? weight : 1;
    const client = this.currentClient(this.isLight);
    this.method.add(requests, errors * resultWeight, uncountedMs, readBytes * resultWeight, writtenBytes);
    client.add(requests, errors * resultWeight, uncountedMs, readBytes * resultWeight, writtenBytes);
    if (this.prefix === undefined) return;
    this.prefix = this.deps.prefixes.findAgain(this.prefix);
    this.prefix.add(requests * weight, errors * weight, uncountedMs, readBytes * weight, writtenBytes * weight);
  }

  private recordSlow(code: number, tookMs: number): void {
    const { loopMs, requestBytes, responseBytes } = this;
    this.deps.slowest.add({
      timeMs: this.deps.clock.wallMs(),
      tookMs,
      loopMs,
      client: this.client?.name ?? '',
      method: this.method.name,
      prefix: this.prefix?.name ?? '',
      requestBytes,
      responseBytes,
      status: grpcStatusNames[code] ?? String(code),
    });
  }
}

/** Returns the meter of a call. A put outside the sample has none, and with `--count-load=false` no call has one. */
export function meterOf({ meter }: Pick<Call, 'meter'>): RequestMeter | undefined {
  return meter instanceof RequestMeter ? meter : undefined;
}
