import type { ErrorSymbol } from '@quorate/api';
import type { CurrentPassword, Identity, TokenObserver } from '@quorate/state-machine';
import type { Secret } from './secret.ts';

/** The user whose authentication was applied from the log. */
export interface AuthenticatedUser {
  readonly username: string;
  readonly authRevision: number;
  /** The token that the log entry creates on all members. */
  readonly simpleToken: string;
  readonly passwordHash?: Uint8Array;
}

/** A token, or the error if none can be issued. */
export type IssueResult = { readonly token: string } | { readonly refused: ErrorSymbol };

/** Issues and verifies one type of token. */
export interface TokenProvider extends TokenObserver {
  /** The key of the tokens, which all members must share. */
  readonly secret?: Secret;
  /**
   * Returns the random part of a simple token. The member generates this part before it proposes the log entry, and the
   * entry contains the part.
   */
  generatePrefix(): string;
  issue(granted: AuthenticatedUser): IssueResult;
  /**
   * Returns the log index that the token contains. The token was created by the entry at this index or by the next
   * entry. Returns 0 when the token depends on no entry.
   */
  entryIndexOf(token: string): number;
  /** Returns the identity that a valid token belongs to. `authRevision` is the current auth revision. */
  identify(token: string, authRevision: number): Identity | undefined;
  /**
   * Returns whether a token from before the current auth revision belongs to an earlier password or to a deleted user.
   * A provider that removes its revoked tokens does not need this method.
   * @param password is undefined if the token's user does not exist
   */
  isRevoked?(token: string, password: CurrentPassword | undefined): boolean;
}

/** Issues no tokens and accepts none. */
export const noTokenProvider: TokenProvider = {
  generatePrefix: () => '',
  issue: () => ({ refused: 'ErrGRPCAuthFailed' }),
  entryIndexOf: () => 0,
  identify: () => undefined,
  granted() {},
  userInvalidated() {},
  allInvalidated() {},
};
