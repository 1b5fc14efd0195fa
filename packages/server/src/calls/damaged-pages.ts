import type { ErrorSymbol } from '@quorate/api';
import { isDamagedPage } from '@quorate/storage';
import type { Call } from '@quorate/transport';
import { failCall } from './responses.ts';

export interface DamagedMember {
  readonly serving: { readonly keepsDamage: boolean };
}

/** While the member may still be repaired, the client should try again or at another member. */
export const damageErrorOf = ({ serving }: DamagedMember): ErrorSymbol =>
  serving.keepsDamage ? 'DamagedPage' : 'MemberStalled';

/**
 * Fails a call that has read a damaged page and has proposed nothing.
 * @returns false for all other errors
 */
export function failAtDamage(call: Call, member: DamagedMember, error: unknown): boolean {
  if (!isDamagedPage(error)) return false;
  failCall(call, damageErrorOf(member));
  return true;
}

/** Does the same as {@link failAtDamage}, and throws all other errors again. */
export function failOrThrow(call: Call, member: DamagedMember, error: unknown): void {
  if (!failAtDamage(call, member, error)) throw error;
}
