import { type Signal, signal } from '@preact/signals';
import { Gateway, type GatewayDeps } from '../../gateway/gateway.ts';
import { ClusterMonitor } from '../monitor/cluster-monitor.ts';
import { HistoryCheck } from '../monitor/history-check.ts';
import type { Credentials } from './credentials.ts';
import type { Drafts } from './drafts.ts';
import { KeptChanges } from './kept-changes.ts';
import { LoginPrompt } from './login-prompt.ts';
import { Notices } from './notices.ts';
import { type Rights, unrestricted } from './rights.ts';

export type Connection = Pick<GatewayDeps, 'fetch' | 'sockets' | 'baseUrl' | 'linkSecret'>;

/**
 * Holds all that one user has read or typed on one history of the cluster. The views hold the rest, and the page
 * creates them anew for each session. So no state of the cluster or the user may live anywhere else.
 */
export class Session {
  readonly gateway: Gateway;
  readonly monitor: ClusterMonitor;
  readonly live: KeptChanges;
  readonly prompt = new LoginPrompt();
  readonly notices = new Notices();
  readonly drafts: Drafts = new Map();
  readonly rights: Signal<Rights> = signal(unrestricted);
  private readonly lifetime = new AbortController();

  constructor(connection: Connection, { token, user }: Credentials, onOtherHistory: () => void) {
    this.gateway = new Gateway({ ...connection, login: this.prompt.ask, signal: this.lifetime.signal });
    this.gateway.token = token;
    this.gateway.tokenUser = user;
    this.live = new KeptChanges(this.gateway);
    const history = new HistoryCheck(() => this.rights.peek().readable?.[0]?.key);
    this.monitor = new ClusterMonitor(this.gateway, history, onOtherHistory);
    this.monitor.start();
  }

  get credentials(): Credentials {
    return { token: this.gateway.token, user: this.gateway.tokenUser };
  }

  /** Ends all calls and streams. A write that waits for a login is never sent. */
  end(): void {
    this.lifetime.abort();
    this.prompt.decline();
  }
}
