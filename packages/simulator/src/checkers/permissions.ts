import type { Change, PermissionChange, RestrictedOperation, TokenUse, Violation } from '../history/history.ts';

/**
 * Checks that every member allows or denies an operation as the last permission change before it requires. Operations
 * that overlap a change are ignored.
 */
export function checkPermissions(
  operations: readonly RestrictedOperation[],
  changes: readonly PermissionChange[],
): Violation[] {
  const violations: Violation[] = [];
  for (const { what, member, isDenied, invokedMs, returnedMs } of operations) {
    if (changes.some((change) => change.returnedMs >= invokedMs && change.invokedMs <= returnedMs)) continue;
    // Before the first change the user has no permission.
    const isAllowed = changes.findLast((change) => change.returnedMs < invokedMs)?.isAllowed ?? false;
    if (isAllowed !== isDenied) continue;
    const text = `${what} of the restricted user at ${member} from ${invokedMs} to ${returnedMs} was ${isDenied ? 'denied' : 'allowed'}`;
    violations.push({ checker: 'permissions', text });
  }
  return violations;
}

/** Checks that no member accepts a token that is older than an acknowledged change of its user. */
export function checkTokens(uses: readonly TokenUse[], changes: readonly Change[]): Violation[] {
  return uses.flatMap(({ member, grantedMs, invokedMs }) => {
    const change = changes.find((each) => each.invokedMs > grantedMs && each.returnedMs < invokedMs);
    if (change === undefined) return [];
    const text = `${member} accepted at ${invokedMs} a token of ${grantedMs}, although its user changed at ${change.returnedMs}`;
    return [{ checker: 'permissions', text }];
  });
}
