import { type Clock, type Logger, messageOf } from '@quorate/base';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
}

export interface IssuedCredentials {
  readonly credentials: Credentials;
  readonly refreshAfterMs: number;
  readonly expiresAfterMs: number;
}

export type CredentialsSource = () => Promise<IssuedCredentials>;

const refreshRetryMs = 10_000;
/** During an outage, EC2 serves credentials beyond their expiry, and S3 still accepts them. */
const lifetimeMsMin = 60_000;

export function withLifetime(credentials: Credentials, remainingMs: number): IssuedCredentials {
  const lifetimeMs = Math.max(remainingMs, lifetimeMsMin);
  return { credentials, refreshAfterMs: lifetimeMs * 0.5, expiresAfterMs: lifetimeMs * 0.95 };
}

/** Renews credentials in the background, so that a slow or failing source delays no request before they expire. */
export class CredentialsCache {
  private readonly deps: {
    readonly source: CredentialsSource;
    readonly clock: Pick<Clock, 'wallMs'>;
    readonly logger: Logger;
  };
  private current: { readonly credentials: Credentials; readonly expiresAtMs: number; refreshAtMs: number } | undefined;
  private loading: Promise<Credentials> | undefined;

  constructor(deps: CredentialsCache['deps']) {
    this.deps = deps;
  }

  async get(): Promise<Credentials> {
    const { current } = this;
    const nowMs = this.deps.clock.wallMs();
    if (current === undefined || nowMs >= current.expiresAtMs) return this.load();
    if (nowMs >= current.refreshAtMs) {
      current.refreshAtMs = nowMs + refreshRetryMs;
      this.load().catch((error: unknown) => {
        this.deps.logger.warn('failed to renew the credentials for S3', { error: messageOf(error) });
      });
    }
    return current.credentials;
  }

  /** Drops credentials that the server has rejected. */
  forget(credentials: Credentials): void {
    if (this.current?.credentials === credentials) this.current = undefined;
  }

  private load(): Promise<Credentials> {
    this.loading ??= this.deps
      .source()
      .then(({ credentials, refreshAfterMs, expiresAfterMs }) => {
        const nowMs = this.deps.clock.wallMs();
        this.current = { credentials, refreshAtMs: nowMs + refreshAfterMs, expiresAtMs: nowMs + expiresAfterMs };
        return credentials;
      })
      .finally(() => {
        this.loading = undefined;
      });
    return this.loading;
  }
}
