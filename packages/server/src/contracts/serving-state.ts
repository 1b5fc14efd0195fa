import type { Logger } from '@quorate/base';

/** Whether a member can serve. */
export type Condition =
  | { readonly kind: 'serving' }
  /** The member responds as well as it can, but a write would fail here, or the cluster must not rely on it. */
  | { readonly kind: 'unhealthy'; readonly reason: string }
  /** The member cannot apply, and other members can. It refuses calls. */
  | { readonly kind: 'stalled'; readonly reason: string };

type State = Condition | { readonly kind: 'starting' } | { readonly kind: 'stopping' };

/** Stores whether the member serves clients, and notifies its subscribers of changes. */
export class ServingState {
  /** The database has a damaged page, and nothing can repair this member now. */
  keepsDamage = false;
  private state: State = { kind: 'starting' };
  private isPaused = false;
  private readonly callbacks = new Set<() => void>();
  private readonly logger: Logger;

  constructor(logger: Logger) {
    this.logger = logger;
  }

  get kind(): State['kind'] {
    return this.state.kind;
  }

  /** Tells whether a disk of this member hangs, or a write would fail here. */
  get isUnhealthy(): boolean {
    return this.kind === 'unhealthy' || this.kind === 'stalled';
  }

  /** Says why the health checks fail; undefined if this state is no reason. */
  get problem(): string | undefined {
    const { state } = this;
    if (state.kind === 'stopping') return 'the member is stopping';
    return state.kind === 'unhealthy' || state.kind === 'stalled' ? state.reason : undefined;
  }

  /** Returns false if clients should use another member. */
  isServing(): boolean {
    return !this.isPaused && (this.kind === 'serving' || this.kind === 'unhealthy');
  }

  onChange(callback: () => void): () => void {
    this.callbacks.add(callback);
    return () => {
      this.callbacks.delete(callback);
    };
  }

  /** Ends the start, or a pause. */
  begin(): void {
    this.change(this.kind === 'starting' ? { kind: 'serving' } : this.state, false);
  }

  /** Asks clients to use another member until the next {@link begin}. */
  pause(reason: string): void {
    this.change(this.state, true, reason);
  }

  /** Has no effect while the member starts or stops. Returns whether the kind of the state has changed. */
  report(condition: Condition): boolean {
    const { kind } = this;
    if (kind === 'starting' || kind === 'stopping') return false;
    this.change(condition, this.isPaused, condition.kind === 'stalled' ? condition.reason : undefined);
    return condition.kind !== kind;
  }

  /** The member begins to stop. It still responds. */
  end(): void {
    this.change({ kind: 'stopping' }, this.isPaused);
  }

  private change(state: State, isPaused: boolean, reason?: string): void {
    const wasServing = this.isServing();
    this.state = state;
    this.isPaused = isPaused;
    if (this.isServing() === wasServing) return;
    const message = 'grpc service status changed';
    if (!wasServing) this.logger.info(message, { service: '', status: 'SERVING' });
    else if (reason !== undefined) this.logger.warn(message, { service: '', status: 'NOT_SERVING', reason });
    for (const callback of this.callbacks) callback();
  }
}
