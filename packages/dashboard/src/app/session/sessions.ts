import { type Signal, signal } from '@preact/signals';
import { anonymous, type Credentials } from './credentials.ts';
import type { Router } from './router.ts';
import { type Connection, Session } from './session.ts';

const otherHistoryText =
  'The cluster has another history now, for example after a restore. The page has started anew, without your unsaved changes.';

/** Replaces the session when the user or the history of the cluster changes. */
export class Sessions {
  readonly current: Signal<Session>;
  private readonly connection: Connection;
  private readonly router: Router;

  constructor(connection: Connection, router: Router) {
    this.connection = connection;
    this.router = router;
    this.current = signal(this.open(anonymous));
  }

  /** The session continues only if its own user signs in again. */
  signIn(credentials: Credentials): void {
    const session = this.current.peek();
    const { token, user } = session.credentials;
    if (user !== '' && user === credentials.user) {
      session.gateway.token = credentials.token;
      session.prompt.accept();
      session.monitor.refresh();
      return;
    }
    // The address names the keys that the last user has opened.
    if (token !== '') this.router.clear();
    this.replace(credentials);
  }

  signOut(): void {
    this.signIn(anonymous);
  }

  private open(credentials: Credentials): Session {
    return new Session(this.connection, credentials, () => {
      this.replace(this.current.peek().credentials).notices.show(otherHistoryText, { staysLong: true });
    });
  }

  private replace(credentials: Credentials): Session {
    this.current.peek().end();
    this.current.value = this.open(credentials);
    return this.current.peek();
  }
}
