import { authpb, decodeByteText, decodeStored, encodeByteText } from '@quorate/api';
import { compareBytes, copyBytes, latin1ToBytes, readUint64BE, writeUint64BE } from '@quorate/base';
import { type Backend, BucketId } from '@quorate/storage';

export type AuthBackend = Pick<Backend, 'put' | 'delete' | 'get' | 'range'>;

const enabledKey = latin1ToBytes('authEnabled');
const revisionKey = latin1ToBytes('authRevision');
const allKeys = new Uint8Array(0);

/** @internal */
export const isAuthEnabledIn = (backend: Pick<Backend, 'get'>): boolean =>
  backend.get(BucketId.auth, enabledKey)?.[0] === 1;

/** Describes the current password of a user. No entry depends on it, so members may know different revisions. */
export interface CurrentPassword {
  readonly hash: Uint8Array;
  /** The user has had this password at least since this auth revision. */
  readonly sinceRevision: number;
  /** It is false if the password may be older. The database does not store when a password was set. */
  readonly isExact: boolean;
}

/**
 * Holds users, roles, the auth revision and the enabled flag in memory. It also stores them in the backend, byte for
 * byte like etcd:
 *
 *     auth       authEnabled -> 01 or 00 (absent before the first enable),  authRevision -> 8 bytes, big endian
 *     authUsers  name -> authpb.User
 *     authRoles  name -> authpb.Role
 */
export class AuthRecords {
  private backend: AuthBackend;
  private readonly userByName = new Map<string, authpb.User>();
  private readonly roleByName = new Map<string, authpb.Role>();
  private passwordByName = new Map<string, CurrentPassword>();
  private enabled = false;
  private currentRevision = 0;

  constructor(backend: AuthBackend) {
    this.backend = backend;
    this.load();
  }

  /** Replaces all records with those of another backend, which holds a leader's snapshot. */
  restore(backend: AuthBackend): void {
    this.backend = backend;
    this.userByName.clear();
    this.roleByName.clear();
    this.load();
  }

  private load(): void {
    const { backend } = this;
    this.enabled = isAuthEnabledIn(backend);
    const revision = backend.get(BucketId.auth, revisionKey);
    this.currentRevision = revision === undefined ? 0 : readUint64BE(revision, 0);
    backend.range(BucketId.authUsers, allKeys, undefined, Number.MAX_SAFE_INTEGER, (_key, value) => {
      const user = decodeStored(authpb.User, copyBytes(value));
      this.userByName.set(decodeByteText(user.name), user);
      return true;
    });
    backend.range(BucketId.authRoles, allKeys, undefined, Number.MAX_SAFE_INTEGER, (_key, value) => {
      const role = decodeStored(authpb.Role, copyBytes(value));
      this.roleByName.set(decodeByteText(role.name), role);
      return true;
    });
    if (this.currentRevision === 0) this.nextRevision();
    this.passwordByName = new Map([...this.userByName].map(([name, user]) => [name, this.loadedPassword(name, user)]));
  }

  /** Each hash has a random salt. So if a snapshot has the hash that this member knows, the password is unchanged. */
  private loadedPassword(name: string, { password: hash }: authpb.User): CurrentPassword {
    const known = this.passwordByName.get(name);
    if (known !== undefined && hash.length > 0 && compareBytes(known.hash, hash) === 0) return known;
    return { hash, sinceRevision: this.currentRevision, isExact: false };
  }

  get isEnabled(): boolean {
    return this.enabled;
  }

  setEnabled(isEnabled: boolean): void {
    this.enabled = isEnabled;
    this.backend.put(BucketId.auth, enabledKey, new Uint8Array([isEnabled ? 1 : 0]));
  }

  /** Returns the auth revision. It grows with every change of users and roles, and when auth is disabled. */
  get revision(): number {
    return this.currentRevision;
  }

  nextRevision(): void {
    this.currentRevision += 1;
    const value = new Uint8Array(8);
    writeUint64BE(this.currentRevision, value, 0);
    this.backend.put(BucketId.auth, revisionKey, value);
  }

  user(name: string): authpb.User | undefined {
    return this.userByName.get(name);
  }

  users(): IterableIterator<[string, authpb.User]> {
    return this.userByName.entries();
  }

  /** Returns the names in byte order. */
  userNames(): string[] {
    return inByteOrder(this.userByName.keys());
  }

  putUser(name: string, user: authpb.User): void {
    this.userByName.set(name, user);
    this.backend.put(BucketId.authUsers, encodeByteText(name), copyBytes(authpb.User.encode(user)));
  }

  /** Stores a new user or a user with a new password, as the next auth revision. */
  putUserWithNewPassword(name: string, user: authpb.User): void {
    this.putUser(name, user);
    this.nextRevision();
    this.passwordByName.set(name, { hash: user.password, sinceRevision: this.currentRevision, isExact: true });
  }

  /** Returns undefined if the user does not exist. */
  password(name: string): CurrentPassword | undefined {
    return this.passwordByName.get(name);
  }

  deleteUser(name: string): void {
    this.passwordByName.delete(name);
    this.userByName.delete(name);
    this.backend.delete(BucketId.authUsers, encodeByteText(name));
  }

  role(name: string): authpb.Role | undefined {
    return this.roleByName.get(name);
  }

  /** Returns the names in byte order. */
  roleNames(): string[] {
    return inByteOrder(this.roleByName.keys());
  }

  putRole(name: string, role: authpb.Role): void {
    this.roleByName.set(name, role);
    this.backend.put(BucketId.authRoles, encodeByteText(name), copyBytes(authpb.Role.encode(role)));
  }

  deleteRole(name: string): void {
    this.roleByName.delete(name);
    this.backend.delete(BucketId.authRoles, encodeByteText(name));
  }
}

/** Sorts texts by their bytes. That differs from the order of their UTF-16 units. */
export function inByteOrder(texts: Iterable<string>): string[] {
  return [...texts]
    .map((text) => ({ text, bytes: encodeByteText(text) }))
    .sort((a, b) => compareBytes(a.bytes, b.bytes))
    .map(({ text }) => text);
}
