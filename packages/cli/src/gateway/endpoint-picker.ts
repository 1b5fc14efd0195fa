import { nextBelow, type Random } from '@quorate/base';
import type { DiscoveredServer } from '../discover-servers.ts';

/** The gateway forwards connections to this server. */
export type Endpoint = DiscoveredServer;

/** If some servers have a weight, one in this many connections goes to a server without a weight (RFC 2782). */
const unweightedOneIn = 100;

/** Chooses among the reachable servers with the best priority: by weight, or in turn if they have no weights. */
export class EndpointPicker {
  readonly endpoints: readonly Endpoint[];
  /** The servers that were not reachable. */
  readonly inactive = new Set<Endpoint>();
  private readonly random: Random;
  private nextIndex = 0;

  constructor(endpoints: readonly Endpoint[], random: Random) {
    this.endpoints = endpoints;
    this.random = random;
  }

  /** Returns undefined if no server is reachable. */
  pick(): Endpoint | undefined {
    const active = this.endpoints.filter((endpoint) => !this.inactive.has(endpoint));
    const best = Math.min(...active.map(({ priority }) => priority));
    const equals = active.filter(({ priority }) => priority === best);
    const weighted = equals.filter(({ weight }) => weight > 0);
    const unweighted = equals.filter(({ weight }) => weight === 0);
    const usesRoundRobin =
      weighted.length === 0 || (unweighted.length > 0 && nextBelow(this.random, unweightedOneIn) === 0);
    if (usesRoundRobin) return unweighted[this.nextIndex++ % unweighted.length];
    let left = nextBelow(
      this.random,
      weighted.reduce((sum, { weight }) => sum + weight, 0),
    );
    return weighted.find(({ weight }) => {
      left -= weight;
      return left < 0;
    });
  }
}
