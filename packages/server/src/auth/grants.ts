import type { ErrorSymbol } from '@quorate/api';
import type { Steps } from '@quorate/base';
import type { AuthStore, Identity, UserRights } from '@quorate/state-machine';

/** The access of a call that goes on after its permission check: a stream, or a long response. */
export interface Grant {
  /** Returns the call's user, or undefined if the call has no valid credentials. */
  identify(): Holder | undefined;
  /** Checks the call again, because its user has lost a permission. It ends what the user may no longer get. */
  recheck(identity: Identity): Steps<void>;
  /** Ends the call. */
  end(symbol: ErrorSymbol): void;
}

export interface Holder {
  readonly username: string;
  /** The user's password was valid at this auth revision. It is Infinity if a certificate identifies the user. */
  readonly passwordRevision: number;
}

/** The grants of one user, and the rights with which they were last checked. */
interface UserGrants {
  rights: UserRights;
  readonly grants: Set<Grant>;
}

/**
 * Ends the access of open calls when their users lose it. A call keeps the user that it had at first, so the expiry of
 * its token ends nothing. A change of users or roles visits only the calls of the users who lose something by it.
 */
export class Grants {
  private readonly auth: AuthStore;
  private readonly holders = new Map<Grant, Holder>();
  private readonly byUser = new Map<string, UserGrants>();
  /** These calls began while authentication was off. */
  private readonly withoutUser = new Set<Grant>();

  constructor(auth: AuthStore) {
    this.auth = auth;
  }

  get size(): number {
    return this.holders.size + this.withoutUser.size;
  }

  /** Adds the grant of a call that has just passed its permission check. */
  add(grant: Grant): void {
    if (!this.auth.isEnabled || !this.addToUser(grant)) this.withoutUser.add(grant);
  }

  delete(grant: Grant): void {
    const username = this.holders.get(grant)?.username;
    this.withoutUser.delete(grant);
    if (username === undefined) return;
    this.holders.delete(grant);
    const { grants } = this.byUser.get(username) as UserGrants;
    grants.delete(grant);
    if (grants.size === 0) this.byUser.delete(username);
  }

  /** Returns the user of a grant, as if it had just authenticated. */
  identityOf(grant: Grant): Identity | undefined {
    const username = this.holders.get(grant)?.username;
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
    for (const grant of this.holders.keys()) {
      this.delete(grant);
      this.withoutUser.add(grant);
      yield;
    }
  }

  private *recheckUser(username: string, user: UserGrants): Steps<void> {
    const { permissions, records } = this.auth;
    const before = user.rights;
    if (permissions.isCurrent(before)) return;
    user.rights = permissions.rightsOf(username) ?? before;
    const password = records.password(username);
    const hasLostRight = permissions.hasLostRead(before);
    if (!hasLostRight && password === before.password) return;
    for (const grant of user.grants) {
      const { passwordRevision } = this.holders.get(grant) as Holder;
      if (password === undefined || passwordRevision < password.sinceRevision) {
        this.delete(grant);
        grant.end('CredentialsEnded');
      } else if (hasLostRight) yield* grant.recheck(this.identityOf(grant) as Identity);
      yield;
    }
  }

  /** @returns false if the call has no user */
  private addToUser(grant: Grant): boolean {
    const holder = grant.identify();
    if (holder === undefined) return false;
    let user = this.byUser.get(holder.username);
    if (user === undefined) {
      const rights = this.auth.permissions.rightsOf(holder.username);
      if (rights === undefined) return false;
      user = { rights, grants: new Set() };
      this.byUser.set(holder.username, user);
    }
    user.grants.add(grant);
    this.holders.set(grant, holder);
    return true;
  }
}
