import { services } from '@quorate/api';
import { chance, exponential } from '@quorate/simulated-io';
import type { ClientDeps } from '../clients/client-deps.ts';
import { electionName } from '../clients/lock-client.ts';
import { recordedCall } from '../clients/recorded-call.ts';
import type { CallRecord } from '../history/history.ts';

const pauseMs = 100;
const timeoutMs = 2_000;
/** The mean times for which the client observes the election, and for which a slow client does not read. */
const observeMs = 1_000;
const slowMs = 500;

const { Leader, Observe } = services.Election.methods;

/** Reads and observes the leader of the election in which the lock clients campaign. */
export class ElectionObserver {
  private readonly deps: ClientDeps<CallRecord>;

  constructor(deps: ClientDeps<CallRecord>) {
    this.deps = deps;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { deps } = this;
    const { random, network } = deps;
    const request = { name: electionName };
    while (!isOver()) {
      await network.scheduler.delay(exponential(random, pauseMs));
      if (chance(random, 0.7)) await recordedCall(deps, Leader, request, { timeoutMs });
      else {
        const readPauseMs = chance(random, 0.3) ? exponential(random, slowMs) : 0;
        await recordedCall(deps, Observe, request, { timeoutMs: exponential(random, observeMs), readPauseMs });
      }
    }
  }
}
