import type { RequestMetadata } from '@quorate/transport';
import type { EndpointConnection } from './endpoint-connection.ts';
import type { TokenMonitor } from './token-monitor.ts';

/** Fetches a token; an empty one means that the cluster wants none. */
export type FetchToken = () => Promise<string>;

const withoutToken: Metadata = { leader: [['hasleader', 'true']], any: [] };

interface Metadata {
  /** For calls that only a member with a leader can process. Without this field, the member would let them wait. */
  readonly leader: RequestMetadata;
  readonly any: RequestMetadata;
}

/** Keeps the token of the client, and fetches a new one when a server has rejected it. */
export class TokenSource {
  private readonly fetchToken: FetchToken | undefined;
  private pending: Promise<void> | undefined;
  /** The metadata with the token; undefined before there is one. */
  private metadata: Metadata | undefined;
  private readonly monitor: TokenMonitor | undefined;
  /** Tells whether a call has used the token, if that is a simple one. */
  private simpleToken: 'new' | 'used' | undefined;

  /** @param fetchToken undefined for a client without a user */
  constructor(fetchToken: FetchToken | undefined, monitor?: TokenMonitor) {
    this.monitor = monitor;
    this.fetchToken = fetchToken;
    if (fetchToken === undefined) this.metadata = withoutToken;
  }

  get canRenew(): boolean {
    return this.fetchToken !== undefined;
  }

  /** Returns the metadata for a call, or undefined if the caller must wait for {@link renewed}. */
  current(needsLeader: boolean): RequestMetadata | undefined {
    return needsLeader ? this.metadata?.leader : this.metadata?.any;
  }

  /** A call or stream sends the current token on this connection. */
  sent(connection: EndpointConnection): void {
    if (this.simpleToken === undefined) return;
    this.monitor?.sent(connection, this.simpleToken === 'new' ? undefined : this.renewInBackground);
    this.simpleToken = 'used';
  }

  private readonly renewInBackground = async (): Promise<void> => {
    await this.renewed();
    if (this.simpleToken === 'new') this.simpleToken = 'used';
  };

  /** A member has accepted or rejected a token on this connection. */
  responded(connection: EndpointConnection): void {
    if (this.simpleToken !== undefined) this.monitor?.responded(connection);
  }

  /** Forgets the token, unless it has changed since the call with this metadata. */
  reject(used: RequestMetadata): void {
    if (this.metadata?.leader === used || this.metadata?.any === used) this.metadata = undefined;
  }

  /** Resolves when there is a token. All callers share one request. */
  renewed(): Promise<void> {
    this.pending ??= this.renew().finally(() => {
      this.pending = undefined;
    });
    return this.pending;
  }

  private async renew(): Promise<void> {
    const token = (await this.fetchToken?.()) ?? '';
    this.simpleToken = /^[a-z]+\.\d+$/i.test(token) ? 'new' : undefined;
    if (token === '') {
      this.metadata = { leader: [...withoutToken.leader], any: [] };
      return;
    }
    this.metadata = { leader: [...withoutToken.leader, ['token', token]], any: [['token', token]] };
  }
}
