import { type ByteString, prefixEnd } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { GatewayCalls } from '../../gateway/gateway.ts';
import { type KeyRange, type PermittedRanges, permittedRanges, rangesWithin } from '../../gateway/readable-ranges.ts';

/** What the user of the page may do. The page only uses this to disable buttons; the cluster decides. */
export interface Rights extends PermittedRanges {
  readonly isAdministrator: boolean;
}

export const unrestricted: Rights = { isAdministrator: true };

/** What an action needs: the role `root`, the permission to write any key, or a permission for certain keys. */
export type Need = 'administrator' | 'anyWrite' | { readonly read: KeyRange } | { readonly write: KeyRange };

export const keyRange = (key: ByteString): KeyRange => ({ key, end: `${key}\0` });
export const folderRange = (prefix: ByteString): KeyRange => ({ key: prefix || '\0', end: prefixEnd(prefix) });

export async function readRights(gateway: GatewayCalls, signal: AbortSignal): Promise<Rights> {
  const options = { signal, isBackground: true };
  // Everybody may list the roles while authentication is off.
  if ((await ifPermitted(gateway.call('auth/role/list', {}, options))) !== undefined) return unrestricted;
  return { isAdministrator: false, ...(await permittedRanges(gateway, options)) };
}

function covers(ranges: readonly KeyRange[] | undefined, range: KeyRange): boolean {
  if (ranges === undefined) return true;
  const [first] = rangesWithin(ranges, range);
  return first?.key === range.key && first.end === range.end;
}

/** Returns why the user may not do an action, or undefined if nothing known forbids it. */
export function missingRight({ isAdministrator, readable, writable }: Rights, need: Need): string | undefined {
  if (need === 'administrator') return isAdministrator ? undefined : 'This needs the role root.';
  if (need === 'anyWrite') return writable?.length === 0 ? 'Your roles allow you to write no keys.' : undefined;
  if ('read' in need)
    return covers(readable, need.read) ? undefined : 'Your roles do not allow you to read all of this.';
  return covers(writable, need.write) ? undefined : 'Your roles do not allow you to change this.';
}
