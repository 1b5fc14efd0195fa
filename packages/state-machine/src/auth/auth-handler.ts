import type { authpb, ErrorSymbol, etcdserverpb } from '@quorate/api';
import type { Logger } from '@quorate/base';
import type { AuthRecords } from './auth-records.ts';
import type { Identity } from './identity.ts';
import type { Permissions } from './permissions.ts';

/** Is notified when an applied log entry creates or invalidates tokens. */
export interface TokenObserver {
  /** A user has authenticated. `token` is the simple token that the entry creates. */
  granted(username: string, token: string): void;
  /** All tokens of the user are invalid. */
  userInvalidated(username: string): void;
  /** All tokens are invalid. */
  allInvalidated(): void;
}

/** Describes the result of a successful auth request. */
export type AuthResult =
  | { readonly kind: 'auth-done' }
  | { readonly kind: 'auth-status'; readonly isEnabled: boolean; readonly authRevision: number }
  /** Lists the names of users, of roles, or of the roles of one user. */
  | { readonly kind: 'auth-names'; readonly names: readonly string[] }
  | { readonly kind: 'auth-permissions'; readonly permissions: readonly authpb.Permission[] }
  | {
      readonly kind: 'authenticated';
      readonly username: string;
      readonly authRevision: number;
      readonly simpleToken: string;
      readonly passwordHash: Uint8Array;
    };

/** Lists the dependencies of the handlers. */
export interface AuthContext {
  readonly records: AuthRecords;
  readonly permissions: Permissions;
  readonly logger: Logger;
  readonly tokens: TokenObserver;
  readonly hashPassword: (password: string) => string;
  readonly clusterVersion: string | undefined;
}

/** Handles one type of auth request, after the permission check. */
export type AuthHandler<Request> = (
  context: AuthContext,
  request: Request,
  call: { readonly identity: Identity; readonly tokenNumber: () => number },
) => AuthResult | ErrorSymbol;

type Requests = etcdserverpb.InternalRaftRequest;
export type AuthHandlers = { readonly [Name in keyof Requests]?: AuthHandler<NonNullable<Requests[Name]>> };

export const done: AuthResult = { kind: 'auth-done' };
