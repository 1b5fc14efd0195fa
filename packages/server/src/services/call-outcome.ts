import type { ErrorSymbol } from '@quorate/api';
import type { ApplyResult } from '@quorate/state-machine';
import type { Call } from '@quorate/transport';
import { failCall } from '../calls/responses.ts';
import { meterOf } from '../load/request-meter.ts';
import type { ProposalOutcome } from '../replica/proposals.ts';

/**
 * Responds to a call with the result of its proposal, or with the matching error. `Context` is what a subclass needs to
 * build the response.
 */
export abstract class CallOutcome<C extends Call, Context> implements ProposalOutcome {
  /** Stands for the time that it takes to apply the request. */
  extraBytes = 0;
  protected readonly call: C;
  protected readonly context: Context;

  constructor(call: C, context: Context) {
    this.call = call;
    this.context = context;
  }

  get isCancelled(): boolean {
    return this.call.cancelled;
  }

  applied(result: ApplyResult): void {
    meterOf(this.call)?.entryApplied();
    if (result.kind === 'error') failCall(this.call, result.symbol);
    else this.respond(result);
  }

  failed(symbol: ErrorSymbol): void {
    failCall(this.call, symbol);
  }

  protected abstract respond(result: ApplyResult): void;
}
