import { etcdserverpb, services } from '@quorate/api';
import type { Clock, Timer } from '@quorate/base';
import { type Caller, callPolicies } from '../connection/caller.ts';

const { Status } = services.Maintenance.methods;
const { WatchRequest } = etcdserverpb;
const request = WatchRequest.encode(WatchRequest.create({ progressRequest: {} }));

/**
 * Idle watches learn the current revision this often. Otherwise they would continue from a revision that is compacted
 * by then.
 */
const intervalMs = 60_000;

/**
 * The first patch release of a minor version that does not confirm a revision before it has sent all events up to it.
 */
const reliableSince: Readonly<Record<string, number>> = { '3.4': 25, '3.5': 8 };

function isReliable(version: string): boolean {
  const [, minor = '', patch = '0'] = /^(\d+\.\d+)\.(\d+)/.exec(version) ?? [];
  return Number(patch) >= (reliableSince[minor] ?? 0);
}

/** Asks a server to confirm the revision up to which it has sent all events of a stream. */
export class ProgressRequests {
  private readonly clock: Clock;
  private readonly caller: Caller;
  private write: ((request: Uint8Array) => void) | undefined;
  private timer: Timer | undefined;

  constructor(clock: Clock, caller: Caller) {
    this.clock = clock;
    this.caller = caller;
  }

  /** Begins with a new stream. */
  start(write: (request: Uint8Array) => void): void {
    const { path, request: codec, response } = Status;
    this.caller.send(path, codec.encode(codec.create()), callPolicies.localRead).then(
      (bytes) => {
        if (this.timer !== undefined && isReliable(response.decode(bytes).version)) this.write = write;
      },
      // Without the version, the stream gets only the notices that the server sends by itself.
      () => {},
    );
    this.schedule();
  }

  stop(): void {
    this.write = undefined;
    this.timer?.cancel();
    this.timer = undefined;
  }

  /**
   * @returns false if the server does not respond reliably. A server does not respond at all while a watch is behind.
   */
  send(): boolean {
    this.write?.(request);
    return this.write !== undefined;
  }

  private schedule(): void {
    this.timer = this.clock.setTimer(intervalMs, () => {
      this.send();
      this.schedule();
    });
  }
}
