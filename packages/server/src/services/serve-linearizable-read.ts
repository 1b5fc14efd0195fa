import { type Call, metered, whenAvailable } from '@quorate/transport';
import { failCall } from '../calls/responses.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';

/**
 * Runs `read` once this member has applied everything committed before, and the connection accepts the response. Fails
 * the call if that is impossible. It does nothing if the call was cancelled.
 */
export function serveLinearizableRead(reads: LinearizableReads, call: Call, read: () => void): void {
  reads.linearizableRead({
    readable: () => {
      whenAvailable(call.budget, () => {
        if (!call.cancelled) metered(call, read);
      });
    },
    failed: (symbol) => failCall(call, symbol),
  });
}
