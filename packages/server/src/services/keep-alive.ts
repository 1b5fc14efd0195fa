import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import type { StreamCall } from '@quorate/transport';
import { leaseAttributes } from '../calls/request-spans.ts';
import { decodeRequest, failCall, writeMessage } from '../calls/responses.ts';
import type { LeaderLeases, LeaseResult } from './leader-leases.ts';
import type { MemberContext } from './member-context.ts';
import { needsLeader } from './preconditions.ts';
import { makeHeader } from './response-header.ts';

interface Renewal {
  readonly id: bigint;
  header: etcdserverpb.ResponseHeader | undefined;
  result: LeaseResult<number> | undefined;
}

/** The limit of the renewals of one stream that have not started. Above it the stream is paused. */
const waitingMax = 128;

/**
 * A LeaseKeepAlive stream. The responses have the order of the requests. A renewal may have to wait for the leader's
 * response, or until an expired lease is revoked; meanwhile the next ones start.
 */
export class KeepAliveStream {
  private readonly call: StreamCall;
  private readonly member: MemberContext;
  private readonly leases: LeaderLeases;
  private readonly removeStream: () => void;
  /** The renewals without a response. The first `active` ones have started. */
  private queue: Renewal[] = [];
  private active = 0;
  private isWaitingForToken = false;
  private isFull = false;
  private isHalfClosed = false;
  private hasResponded = false;

  constructor(call: StreamCall, member: MemberContext, leases: LeaderLeases) {
    this.call = call;
    this.member = member;
    this.leases = leases;
    const survivesStall = () => !this.isWaitingForToken;
    this.removeStream = member.streams.add((symbol) => failCall(call, symbol), needsLeader(call), survivesStall);
    call.onDrain(() => {
      this.isFull = false;
      this.resumeReading();
    });
    call.onMessage((bytes) => this.receive(bytes));
    call.onEnd(() => {
      this.isHalfClosed = true;
      this.endIfDone();
    });
    call.onCancel(() => this.removeStream());
    call.sendHeaders();
  }

  private receive(bytes: Uint8Array): void {
    const request = decodeRequest(this.call, etcdserverpb.LeaseKeepAliveRequest, bytes);
    if (request === undefined) {
      this.removeStream();
      return;
    }
    if (this.isBetterElsewhere(request.id)) {
      this.fail('ErrGRPCTimeoutDueToConnectionLost');
      return;
    }
    this.queue.push({ id: request.id, header: undefined, result: undefined });
    this.processQueue();
    if (this.queue.length - this.active > waitingMax) this.call.pause();
  }

  /**
   * A member that is cut off would hold a renewal for longer than a short lease lives. A client that repeats the
   * renewal, as etcd's Go client does, also opens a new stream at its next endpoint. That stream may wait, because the
   * whole cluster may lack a leader. Streams that require a leader end at the same time as in etcd.
   */
  private isBetterElsewhere(id: bigint): boolean {
    return this.hasResponded && this.queue[0]?.id === id && this.member.isLeaderLost() && !needsLeader(this.call);
  }

  /** Responds to completed renewals and starts further ones. */
  private processQueue(): void {
    while (!this.call.cancelled) {
      const first = this.queue[0];
      if (first?.result !== undefined) {
        this.queue.shift();
        this.active--;
        this.respond(first, first.result);
        continue;
      }
      const next = this.queue[this.active];
      if (next === undefined || !this.mayStart()) return;
      this.active++;
      this.start(next);
    }
  }

  private mayStart(): boolean {
    if (this.active > 0 && this.active >= this.leases.activePerStreamMax) return false;
    const { access } = this.member;
    if (!access.isAuthEnabled || this.isWaitingForToken) return !this.isWaitingForToken;
    const resume = () => {
      this.isWaitingForToken = false;
      this.continueStream();
    };
    this.isWaitingForToken = access.waitForToken(this.call, resume, (symbol) => this.fail(symbol));
    if (this.isWaitingForToken && this.member.serving.kind === 'stalled') this.fail('MemberStalled');
    return !this.isWaitingForToken;
  }

  private start(renewal: Renewal): void {
    const { access } = this.member;
    const { id } = renewal;
    if (access.isAuthEnabled) {
      const error = access.authorize(
        this.call,
        (identity) => access.checkUser(identity) ?? access.permissions.checkLeaseKeys(identity, id, 'write'),
      );
      if (error !== undefined) {
        renewal.result = { kind: 'failed', symbol: error };
        return;
      }
    }
    // The header is created before the renewal starts, so that its revision is never later than the renewal
    // (docs/spec/semantics.md#response-headers).
    renewal.header = makeHeader(this.member);
    const span = this.member.spans?.begin(this.call, 'lease_renew', id, leaseAttributes);
    const renewed = this.leases.renew(id);
    if ('kind' in renewed) {
      span?.end();
      renewal.result = renewed;
      return;
    }
    renewed.then(
      (later) => {
        span?.end();
        renewal.result = later;
        this.continueStream();
      },
      () => this.fail('ErrGRPCTimeout'),
    );
  }

  private continueStream(): void {
    this.processQueue();
    this.resumeReading();
    this.endIfDone();
  }

  private resumeReading(): void {
    if (!this.isFull && this.queue.length - this.active <= waitingMax) this.call.resume();
  }

  private respond({ id, header }: Renewal, renewed: LeaseResult<number>): void {
    const { call } = this;
    if (renewed.kind === 'failed') {
      this.fail(renewed.symbol);
      return;
    }
    this.hasResponded = true;
    const ttl = renewed.kind === 'found' ? renewed.lease : 0;
    const response = etcdserverpb.LeaseKeepAliveResponse.create({ header, id, ttl });
    if (writeMessage(call, etcdserverpb.LeaseKeepAliveResponse, response)) return;
    this.isFull = true;
    call.pause();
  }

  private fail(symbol: ErrorSymbol): void {
    this.queue = [];
    this.active = 0;
    this.removeStream();
    failCall(this.call, symbol);
  }

  private endIfDone(): void {
    if (!this.isHalfClosed || this.queue.length > 0) return;
    this.removeStream();
    this.call.end();
  }
}
