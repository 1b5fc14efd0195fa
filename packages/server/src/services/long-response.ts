import type { SliceScheduler, Steps } from '@quorate/base';
import { type Call, metered, whenCapacity } from '@quorate/transport';
import type { MemberContext } from './member-context.ts';

/** Returns the size of the largest response that the member creates for a call. */
export function responseBytesMax(call: Call, { memory }: Pick<MemberContext, 'memory'>): number {
  return memory.responseBytes / (call.budget?.sizeFactor ?? 1);
}

/**
 * Runs the steps that create a response, in slices and only as fast as there is memory for it.
 * @param size has the bytes that the steps have created so far
 * @returns undefined if the call was cancelled
 */
export async function finishResponse<Result>(
  call: Call,
  slices: SliceScheduler,
  steps: Steps<Result>,
  size: { readonly bytes: number },
): Promise<Result | undefined> {
  const reserve = () => {
    call.budget?.reserve(Math.max(size.bytes, 1));
    return whenCapacity(call.budget);
  };
  let capacity = reserve();
  let last: IteratorResult<unknown, Result> | undefined;
  while (last?.done !== true) {
    await capacity;
    if (call.cancelled) {
      steps.return(undefined as Result);
      return undefined;
    }
    await slices.run((slice) =>
      metered(call, () => {
        // Other calls may have taken the memory since the wait.
        for (capacity = reserve(); capacity === undefined; capacity = reserve()) {
          last = steps.next();
          if (last.done || slice.isOver()) break;
        }
      }),
    );
  }
  return last.value;
}
