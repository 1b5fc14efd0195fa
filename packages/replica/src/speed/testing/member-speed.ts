import type { MemberSpeed } from '../compare-members.ts';

/** Returns the speed of one of the members 1 to 3. By default it has no delays and reaches all members. */
export function memberSpeed(
  id: bigint,
  { disk = 0, loop = 0, network = 0, priority = 1, reached = [1n, 2n, 3n] } = {},
): MemberSpeed {
  return { id, priority, delaysMs: { disk, 'event-loop': loop, network }, reached: new Set(reached) };
}
