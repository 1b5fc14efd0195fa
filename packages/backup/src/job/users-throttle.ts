/** In the long run, changes of users cause snapshots in at most this share of the time. */
const share = 0.1;
/** After a quiet time, this many snapshots may follow each other. So a few changes never wait for long. */
const burst = 3;

/** Limits the snapshots that changes of users and roles cause. Its times are monotonic. */
export class UsersThrottle {
  /** The next of these snapshots may begin at this time. */
  nextMs = -Infinity;
  private readonly spacingMs: number;
  /** At this time, the earlier snapshots have taken no more than their share. */
  private paidMs = -Infinity;

  /** @param spacingMs the shortest time between the starts of two snapshots */
  constructor(spacingMs: number) {
    this.spacingMs = spacingMs;
  }

  add(startMs: number, durationMs: number): void {
    const costMs = durationMs / share;
    this.paidMs = Math.max(this.paidMs, startMs) + costMs;
    this.nextMs = Math.max(startMs + this.spacingMs, this.paidMs - (burst - 1) * costMs);
  }
}
