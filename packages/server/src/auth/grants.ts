import type { ErrorSymbol } from '@quorate/api';
import type { Steps } from '@quorate/base';
import type { AuthStore, Identity, UserRights } from '@quorate/state-machine';

/** The access of a call that goes on after its permission check: a stream, or a long response. */
export interface Grant {
  /** Returns the call's user, or undefined if the call has no valid credentials. */
  identify(): string | undefined;
  /** Checks the call again, because its user has lost a permission. It ends what the user may no longer get. */
  recheck(identity: Identity): Steps<void>;
  /** Ends the call. */
  end(symbol: ErrorSymbol): void;
}

/** The grants of one user, and the rights with which they were last checked. */
interface UserGrants {
  rights: UserRights;
  readonly grants: Set<Grant>;
}

/**
 * Ends the access of open calls when their users lose it. A call keeps the user that it had at first, so an expired
 * token or a new password ends nothing. A change of users or roles visits only the calls of the users who lose
 * something by it.
 */
export class Grants {
  private readonly auth: AuthStore;
  private readonly usernames = new Map<Grant, string>();
  private readonly byUser = new Map<string, UserGrants>();
  /** These calls began while authentication was off. */
  private readonly withoutUser = new Set<Grant>();

  constructor(auth: AuthStore) {
    this.auth = auth;
  }

  get size(): number {
    return this.usernames.size + this.withoutUser.size;
  }

  /** Adds the grant of a call that has just passed its permission check. */
  add(grant: Grant): void {
    if (!this.auth.isEnabled || !this.addToUser(grant)) this.withoutUser.add(grant);
  }

  delete(grant: Grant): void {
    const username = this.usernames.get(grant);
    this.withoutUser.delete(grant);
    if (username === undefined) return;
    this.usernames.delete(grant);
    const { grants } = this.byUser.get(username) as UserGrants;
    grants.delete(grant);
    if (grants.size === 0) this.byUser.delete(username);
  }

  /** Returns the user of a grant, as if it had just authenticated. */
  identityOf(grant: Grant): Identity | undefined {
    const username = this.usernames.get(grant);
    return username === undefined ? undefined : { username, authRevision: this.auth.revision };
  }

  /** Applies a change of users or roles to the open calls. No later entry may be applied before the last step. */
  *recheck(): Steps<void> {
    if (!this.auth.isEnabled) return yield* this.forgetUsers();
    for (const [username, user] of this.byUser) {
      yield* this.recheckUser(username, user);
      yield;
    }
    for (const grant of this.withoutUser) {
      this.withoutUser.delete(grant);
      if (this.addToUser(grant)) yield* grant.recheck(this.identityOf(grant) as Identity);
      else grant.end('CredentialsEnded');
      yield;
    }
  }

  /** While authentication is off, a stream can get access that its user lacks. */
  private *forgetUsers(): Steps<void> {
    for (const grant of this.usernames.keys()) {
      this.delete(grant);
      this.withoutUser.add(grant);
      yield;
    }
  }

  private *recheckUser(username: string, user: UserGrants): Steps<void> {
    const { permissions } = this.auth;
    const before = user.rights;
    if (permissions.isCurrent(before)) return;
    const rights = permissions.rightsOf(username);
    user.rights = rights ?? before;
    if (rights !== undefined && !permissions.hasLostRead(before)) return;
    for (const grant of user.grants) {
      if (rights === undefined) {
        this.delete(grant);
        grant.end('CredentialsEnded');
      } else yield* grant.recheck(this.identityOf(grant) as Identity);
      yield;
    }
  }

  /** @returns false if the call has no user */
  private addToUser(grant: Grant): boolean {
    const username = grant.identify();
    if (username === undefined) return false;
    let user = this.byUser.get(username);
    if (user === undefined) {
      const rights = this.auth.permissions.rightsOf(username);
      if (rights === undefined) return false;
      user = { rights, grants: new Set() };
      this.byUser.set(username, user);
    }
    user.grants.add(grant);
    this.usernames.set(grant, username);
    return true;
  }
}
