import { hasCode } from '@quorate/base';
import type { Call, UnaryCall } from '@quorate/transport';
import { failCall } from './responses.ts';

type Handler = (call: UnaryCall, bytes: Uint8Array) => void;

/**
 * Fails a call that has read a damaged page and has proposed nothing. The member is about to heal, so the client should
 * try again or at another member.
 * @returns false for all other errors
 */
export function failAtDamage(call: Call, error: unknown): boolean {
  if (!hasCode(error, 'bbolt/corrupt')) return false;
  failCall(call, 'MemberStalled');
  return true;
}

/** Keeps a damaged page from ending the process. */
export const readingPages =
  (handler: Handler): Handler =>
  (call, bytes) => {
    try {
      handler(call, bytes);
    } catch (error) {
      if (!failAtDamage(call, error)) throw error;
    }
  };
