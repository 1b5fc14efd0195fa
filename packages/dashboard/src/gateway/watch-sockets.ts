import { protocolsOfHeaders } from '@quorate/api';
import type { Clock } from '@quorate/base';

/** The part of a `WebSocket` that a watch uses. */
export type WatchSocket = Pick<WebSocket, 'addEventListener' | 'send' | 'close'>;

export interface WatchSocketsDeps {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly connect: (address: string, protocols: string[]) => WatchSocket;
}

export interface SocketCall {
  readonly address: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly signal?: AbortSignal | undefined;
}

/** A proxy may leave an upgrade unanswered, and browsers delay a new WebSocket after failed ones. */
export const openTimeoutMs = 5_000;
/** After a proxy has rejected an upgrade, watches use `fetch` for this time. */
export const suspensionMs = 60_000;
/** A WebSocket cannot slow its server down. It closes above this size of unread messages, and the watch resumes. */
export const unreadLengthMax = 64 * 1024 * 1024;

/**
 * Carries watches over WebSockets. All tabs of a browser share six HTTP/1 connections to a server, and a watch over
 * `fetch` occupies one of them. WebSockets do not count towards that limit.
 */
export class WatchSockets {
  private readonly deps: WatchSocketsDeps;
  private isSuspended = false;

  constructor(deps: WatchSocketsDeps) {
    this.deps = deps;
  }

  /** Returns the messages of the response, or undefined if the socket closes before the first message. */
  async open({ address, headers, body, signal }: SocketCall): Promise<AsyncIterable<string> | undefined> {
    if (this.isSuspended || signal?.aborted) return undefined;
    const socket = this.deps.connect(address, protocolsOfHeaders(headers));
    const unread: string[] = [];
    let unreadLength = 0;
    let isClosed = false;
    let changed = Promise.withResolvers<void>();
    const close = () => {
      isClosed = true;
      timer.cancel();
      signal?.removeEventListener('abort', close);
      socket.close();
      changed.resolve();
    };
    const timer = this.deps.clock.setTimer(openTimeoutMs, close);
    signal?.addEventListener('abort', close);
    socket.addEventListener('close', close);
    socket.addEventListener('open', () => {
      timer.cancel();
      socket.send(body);
    });
    socket.addEventListener('message', ({ data }: MessageEvent<string>) => {
      if (isClosed) return;
      if (unreadLength > unreadLengthMax) return close();
      unread.push(data);
      unreadLength += data.length;
      changed.resolve();
    });
    async function* messages(): AsyncGenerator<string, void, undefined> {
      try {
        while (unread.length > 0 || !isClosed) {
          changed = Promise.withResolvers();
          if (unread.length === 0) await changed.promise;
          for (const message of unread.splice(0)) {
            unreadLength -= message.length;
            yield message;
          }
        }
      } finally {
        close();
      }
    }
    await changed.promise;
    return unread.length === 0 ? undefined : messages();
  }

  /** Stops opening sockets for a while. The caller has found that `fetch` reaches the server and a socket does not. */
  suspend(): void {
    if (this.isSuspended) return;
    this.isSuspended = true;
    this.deps.clock.setTimer(suspensionMs, () => {
      this.isSuspended = false;
    });
  }
}

/** Returns the sockets for a page, or undefined if the page came over HTTP/2 or HTTP/3, which need no sockets. */
export function watchSocketsOf(
  { performance, location }: Window,
  clock: WatchSocketsDeps['clock'],
): WatchSockets | undefined {
  const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  if (/^h[23]/.test(navigation?.nextHopProtocol ?? '')) return undefined;
  const urlOf = (address: string) => new URL(address, location.href).href.replace(/^http/, 'ws');
  return new WatchSockets({ clock, connect: (address, protocols) => new WebSocket(urlOf(address), protocols) });
}
