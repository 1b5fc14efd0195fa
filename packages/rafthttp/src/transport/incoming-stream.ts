import { type Counter, concatBytes, hasCode, memberWarnings, messageOf, type Timer } from '@quorate/base';
import type { Message } from '@quorate/raft';
import type { StreamDecoder } from '../codec/stream-codec.ts';
import {
  idText,
  implementationName,
  PeerHeader,
  type ReadHeader,
  raftRequestHeaders,
  supportsStreams,
} from '../protocol/headers.ts';
import { errorText } from '../protocol/responses.ts';
import { setStallTimer } from '../stall-timer.ts';
import type { Activity } from './activity.ts';
import type { PeerContext } from './peer-context.ts';
import { newDecoder, type StreamKind, streamName } from './stream-kind.ts';
import type { UrlPicker } from './url-picker.ts';

/** The maximum length of the text of a rejection. */
const errorTextBytesMax = 4096;

type State =
  | { readonly name: 'idle' | 'stopped' }
  /** The next attempt starts when the timer fires. */
  | { readonly name: 'pausing'; readonly timer: Timer }
  /** The request was sent, and there is no response yet. */
  | { readonly name: 'dialing'; readonly url: string }
  /** The response is an error, whose text is being received. */
  | { readonly name: 'rejected'; readonly url: string; readonly status: number; text: Uint8Array }
  | { readonly name: 'reading'; readonly decoder: StreamDecoder };

/** The reading end of a stream. It opens the stream at the peer, and opens it again whenever it ends. */
export class IncomingStream {
  private readonly context: PeerContext;
  private readonly id: bigint;
  private readonly kind: StreamKind;
  private readonly activity: Activity;
  private readonly picker: UrlPicker;
  private readonly onMessage: (message: Message) => void;
  private readonly onDialFailed: () => void;
  private state: State = { name: 'idle' };
  private request: { cancel(): void } | undefined;
  private receivedBytes: Counter | undefined;
  private stallTimer: Timer | undefined;
  private dialedAtMs = Number.NEGATIVE_INFINITY;
  private lastReadMs = 0;
  private hasPeerStarted = false;

  constructor(
    context: PeerContext,
    id: bigint,
    kind: StreamKind,
    parts: { activity: Activity; picker: UrlPicker; onMessage: (message: Message) => void; onDialFailed: () => void },
  ) {
    this.context = context;
    this.id = id;
    this.kind = kind;
    this.activity = parts.activity;
    this.picker = parts.picker;
    this.onMessage = parts.onMessage;
    this.onDialFailed = parts.onDialFailed;
  }

  get isOpen(): boolean {
    return this.state.name === 'reading';
  }

  start(): void {
    this.dial();
  }

  stop(): void {
    this.release();
    this.state = { name: 'stopped' };
  }

  /** The peer has connected to this member, so it listens too. */
  peerStarted(): void {
    if (this.hasPeerStarted) return;
    this.hasPeerStarted = true;
    if (this.state.name !== 'pausing') return;
    this.release();
    this.dial();
  }

  private dial(): void {
    const { clock, dialer, local, limits } = this.context;
    const url = this.picker.pick();
    this.dialedAtMs = clock.nowMs();
    this.lastReadMs = this.dialedAtMs;
    this.state = { name: 'dialing', url };
    this.request = dialer.openStream(
      {
        method: 'GET',
        url,
        path: `/raft/stream/${this.kind}/${idText(local.memberId)}`,
        headers: { ...raftRequestHeaders(local), [PeerHeader.to]: idText(this.id) },
      },
      {
        answered: (status, header) => this.onResponse(url, status, header),
        data: (chunk) => this.read(chunk),
        ended: (error) => this.onEnd(error),
      },
    );
    this.startStallTimer(limits.stallMs);
  }

  private onResponse(url: string, status: number, header: ReadHeader): void {
    const { clock, local, logger } = this.context;
    this.lastReadMs = clock.nowMs();
    this.hasPeerStarted = true;
    if (!supportsStreams(header, local.serverVersion)) {
      this.picker.onFailure(url);
      const version = header('x-server-version');
      // A node that is starting responds with 503, and tells no version yet.
      if (status !== 503 || version !== undefined)
        this.logRejection('the remote peer does not speak this stream', { version: version ?? 'none' });
      this.release();
      this.pause();
      return;
    }
    if (status !== 200) {
      this.context.onRejected(header);
      this.state = { name: 'rejected', url, status, text: new Uint8Array(0) };
      return;
    }
    this.state = { name: 'reading', decoder: newDecoder(this.kind, this.id, local.memberId) };
    if (header(PeerHeader.implementation) !== implementationName) this.context.copyGate?.readsFromEtcd(this.id, url);
    this.activity.activate();
    logger.info('established TCP streaming connection with remote peer', this.fields());
  }

  private read(chunk: Uint8Array): void {
    const { state } = this;
    const { clock, metrics } = this.context;
    this.lastReadMs = clock.nowMs();
    if (state.name === 'rejected') {
      const capacity = errorTextBytesMax - state.text.length;
      state.text = concatBytes([state.text, chunk.subarray(0, capacity)]);
    }
    if (state.name !== 'reading') return;
    this.receivedBytes ??= metrics.receivedBytes(this.id);
    this.receivedBytes.add(chunk.length);
    try {
      state.decoder.decode(chunk, this.onMessage);
    } catch (error) {
      if (!hasCode(error, 'peer/bad-message')) throw error;
      metrics.receivedFailures(this.id).add(1);
      this.fail(messageOf(error));
    }
  }

  private onEnd(error: Error | undefined): void {
    const { state } = this;
    this.request = undefined;
    if (state.name === 'rejected') this.onRejected(state.url, state.status, errorText(state.text));
    else if (error !== undefined || state.name !== 'reading') this.fail(error?.message ?? 'ended without a response');
    else {
      this.context.logger.warn(memberWarnings.streamLost, this.fields('EOF'));
      this.release();
      this.pause();
    }
  }

  private onRejected(url: string, status: number, text: string): void {
    this.picker.onFailure(url);
    this.release();
    if (status === 410) {
      this.activity.deactivate(
        'dial',
        streamName(this.kind),
        'the member has been permanently removed from the cluster',
      );
      this.pause();
      this.context.onRemoved();
      return;
    }
    if (status === 412 && text === 'incompatible version') {
      this.logRejection('request sent was ignored by remote peer due to server version incompatibility', {
        error: text,
      });
    } else if (status === 412 && text === 'cluster ID mismatch') {
      this.logRejection('request sent was ignored by remote peer due to cluster ID mismatch', {
        error: text,
        advice:
          'That member belongs to a second cluster, with its own keys and locks. Check its data directory and --initial-cluster.',
      });
    }
    const { local } = this.context;
    const reason =
      status === 404
        ? `peer ${idText(this.id)} failed to find local node ${idText(local.memberId)}`
        : `status ${status}: ${text}`;
    this.activity.deactivate('dial', streamName(this.kind), reason);
    this.pause();
  }

  /** The connection could not be opened, was lost, or delivered invalid data. */
  private fail(reason: string): void {
    const { state } = this;
    if (state.name === 'dialing' || state.name === 'rejected') {
      this.picker.onFailure(state.url);
      this.activity.deactivate('dial', streamName(this.kind), reason);
    } else {
      this.context.logger.warn(memberWarnings.streamLost, this.fields(reason));
      this.activity.deactivate('read', streamName(this.kind), reason);
    }
    this.release();
    this.pause();
    if (state.name === 'dialing') this.onDialFailed();
  }

  /** Waits until the next attempt may start. The handler of the last message may have stopped this stream. */
  private pause(): void {
    if (this.state.name === 'stopped') return;
    const { clock, limits, hasServed } = this.context;
    // A peer that has missed the move of this member does not connect to it, and may accept its old machine meanwhile.
    const intervalMs = this.hasPeerStarted || hasServed(this.id) ? limits.redialMs : limits.unstartedRedialMs;
    const waitMs = Math.max(0, this.dialedAtMs + intervalMs - clock.nowMs());
    this.state = { name: 'pausing', timer: clock.setTimer(waitMs, () => this.dial()) };
  }

  /** Releases the timers and the request of the current state. */
  private release(): void {
    if (this.state.name === 'pausing') this.state.timer.cancel();
    this.stallTimer?.cancel();
    this.stallTimer = undefined;
    const { request } = this;
    this.request = undefined;
    request?.cancel();
  }

  /** Uses one timer for many chunks: when it fires, it waits for the rest of the time since the last chunk. */
  private startStallTimer(delayMs: number): void {
    const { clock, limits } = this.context;
    this.stallTimer = setStallTimer(clock, delayMs, () => {
      const leftMs = this.lastReadMs + limits.stallMs - clock.nowMs();
      if (leftMs <= 0) this.fail('i/o timeout');
      else this.startStallTimer(leftMs);
    });
  }

  private logRejection(message: string, facts: Readonly<Record<string, unknown>>): void {
    this.context.warnings.warn(`${this.id} ${this.kind}`, message, { ...this.fields(), ...facts });
  }

  private fields(error?: string): Record<string, unknown> {
    const fields = {
      'stream-reader-type': streamName(this.kind),
      'local-member-id': this.context.local.memberId,
      'remote-peer-id': this.id,
    };
    return error === undefined ? fields : { ...fields, error };
  }
}
