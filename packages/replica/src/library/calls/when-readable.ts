import type { NodeLoop } from '../node-context.ts';
import type { Call } from './calls.ts';

/** Runs `read` once the node has applied everything that was committed before. It retries until the call ends. */
export function whenReadable<Value>(loop: NodeLoop, call: Call<Value>, read: () => void): void {
  loop.linearizableRead({
    readable() {
      try {
        if (!call.isOver) read();
      } catch (error) {
        call.reject(error);
      }
    },
    failed(failure) {
      if (failure === 'overloaded') call.fail({ code: 'replica/overloaded', message: 'too many reads are waiting' });
      else if (failure !== 'stopped' && !call.isOver) whenReadable(loop, call, read);
    },
  });
}
