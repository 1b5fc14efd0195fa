import type { Tally } from './tally.ts';

/** A sample begins when both the method and the client have had more light requests in the current interval. */
export const exactPerMethod = 1000;
export const exactPerClient = 50;
/** The sample has one request in 2^4. When both counts exceed 16 times the limits above, it has one in 2^7. */
const denseBits = 4;
const sparseBits = 7;

/**
 * Chooses the light requests for which the member finds the prefix and reads the clock. Doing both for all of them
 * would lower the rate of puts by five percent. Quiet clients beside a busy one stay exact.
 */
export class Sampler {
  private state = 1;

  /** Returns the number of requests for which the next light request stands, or 0 if it is not in the sample. */
  nextWeight(method: Tally, client: Tally): number {
    method.lightRequests += 1;
    client.lightRequests += 1;
    if (method.lightRequests <= exactPerMethod || client.lightRequests <= exactPerClient) return 1;
    const isDense =
      method.lightRequests <= exactPerMethod << denseBits || client.lightRequests <= exactPerClient << denseBits;
    const bits = isDense ? denseBits : sparseBits;
    // A fixed distance could match a cycle in the keys of a client. This is a linear congruential generator.
    this.state = (Math.imul(this.state, 1_664_525) + 1_013_904_223) | 0;
    return this.state >>> (32 - bits) === 0 ? 1 << bits : 0;
  }
}
