import type { RunningMember } from 'quorate';

/** A member from its start to its stop. */
export class MemberProcess {
  /** Resolves when the member serves clients, or is stopped before that. */
  readonly started: Promise<void>;
  running: RunningMember | undefined;
  hasFailed = false;
  private readonly starting = new AbortController();

  constructor(launch: (signal: AbortSignal) => Promise<RunningMember>) {
    this.started = launch(this.starting.signal).then(
      (running) => {
        this.running = running;
      },
      (error: unknown) => {
        this.hasFailed = true;
        if (!this.starting.signal.aborted) throw error;
      },
    );
    // The start that completes the quorum reports the error.
    this.started.catch(() => {});
  }

  async stop(graceful: boolean): Promise<void> {
    this.starting.abort();
    if (this.running === undefined) await Promise.allSettled([this.started]);
    await this.running?.stop({ graceful });
  }
}

/** Knows which members can serve clients, so that a start does not wait for members that the test starts later. */
export class MemberStarts {
  readonly processes = new Map<string, MemberProcess>();
  readonly isolated = new Set<string>();
  private readonly count: number;

  constructor(count: number) {
    this.count = count;
  }

  /** Waits until the members that reach each other serve clients, if they are a quorum. */
  async waitIfQuorum(): Promise<void> {
    const connected = [...this.processes].filter(([name]) => this.count === 1 || !this.isolated.has(name));
    if (connected.length > this.count / 2) await Promise.all(connected.map(([, { started }]) => started));
  }
}
