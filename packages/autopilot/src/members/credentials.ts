import type { AutopilotDeps, AutopilotOptions } from '../contract.ts';
import { type ChangeRequest, signedText } from '../protocol.ts';

type Deps = Pick<AutopilotDeps, 'joinToken'>;
type Options = Pick<AutopilotOptions, 'peerAccess'>;

/** Returns why this member can neither ask for a change of the members nor grant one; undefined if it can. */
export function missingCredentials({ joinToken }: Deps, { peerAccess }: Options): string | undefined {
  if (joinToken !== undefined || peerAccess !== 'open') return undefined;
  return 'joining and replacing need --join-token-file, or peer URLs that demand certificates';
}

/** Tells whether the member lacks a join token where a client could use its certificate to join. */
export function needsJoinToken({ joinToken }: Deps, options: Options & { readonly isAuthEnabled: boolean }): boolean {
  return joinToken === undefined && options.isAuthEnabled && options.peerAccess === 'shared-authority';
}

/** Returns why the leader refuses the sender of a request; undefined if it accepts it. */
export function refuseSender(
  deps: Deps,
  options: Options & { readonly isAuthEnabled: boolean },
  request: ChangeRequest & { readonly signature: string },
): string | undefined {
  if (deps.joinToken !== undefined) {
    if (deps.joinToken.verify(signedText(request), request.signature)) return undefined;
    return `the leader has ${request.signature === '' ? 'a' : 'another'} token in --join-token-file`;
  }
  if (needsJoinToken(deps, options))
    return 'authentication is enabled and the certificates of clients are valid for peers, so all members need --join-token-file';
  const missing = missingCredentials(deps, options);
  return missing === undefined ? undefined : `the leader has no credentials: ${missing}`;
}
