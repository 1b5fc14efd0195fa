import { services } from '@quorate/api';
import { type Clock, nextTurn } from '@quorate/base';
import { InvalidRequestError } from '../errors.ts';
import type { AsyncContext } from './channel.ts';

/** The calls that may run a function of the program several times. */
export type ScopeName = 'atomically' | 'update' | 'updateStored';

/** `Client.call` treats every method as a write, and a second revocation changes nothing. */
const harmlessPaths: ReadonlySet<string> = new Set([
  services.KV.methods.Range.path,
  services.Lease.methods.LeaseRevoke.path,
]);

/** After a function has ended, the client waits for up to this number of successive reads that the function causes. */
const lateReadsMax = 16;

/** Holds what the function of one `atomically` or `update` does through the client, in all its attempts. */
export class FunctionScope {
  readonly name: ScopeName;
  private readonly reads = new Set<Promise<unknown>>();
  private mistake: InvalidRequestError | undefined;
  /** A timer or a socket that the function has created stays in its context, and may later serve other work. */
  isOpen = true;

  constructor(name: ScopeName) {
    this.name = name;
  }

  /** Fails the whole call too, which would otherwise commit without this write. @throws InvalidRequestError */
  rejectWrite(): never {
    const advice =
      this.name === 'atomically' ? 'use tx.put, tx.update or tx.delete' : 'change several keys with atomically';
    const error = new InvalidRequestError(
      `the function of ${this.name} may run several times, so it must not write through the client; ${advice}`,
    );
    this.mistake ??= error;
    throw error;
  }

  /** @throws InvalidRequestError if the function has tried to write through the client */
  check(): void {
    if (this.mistake !== undefined) throw this.mistake;
  }

  /** Sends a request of the function, unless it is a write. @throws InvalidRequestError */
  async admit<Response>(
    path: string,
    policy: { readonly isWrite: boolean },
    send: () => Promise<Response>,
  ): Promise<Response> {
    if (policy.isWrite && !harmlessPaths.has(path)) this.rejectWrite();
    return await this.track(send());
  }

  /** Makes `settle` wait for a call. */
  track<Result>(call: Promise<Result>): Promise<Result> {
    this.reads.add(call);
    return call.finally(() => this.reads.delete(call));
  }

  /**
   * Lets the work continue that the function has not awaited, so that a late write shows before the commit.
   * @throws InvalidRequestError
   */
  async settle(clock: Clock): Promise<void> {
    await nextTurn(clock);
    for (let reads = 0; this.reads.size > 0; reads++) {
      if (reads === lateReadsMax)
        throw new InvalidRequestError(`the function of ${this.name} has ended before its reads; await each call`);
      await Promise.allSettled(this.reads);
      await nextTurn(clock);
    }
  }
}

/** Tells the calls that come from the function of `atomically` or `update` from the other calls of one client. */
export class FunctionScopes {
  private readonly context: AsyncContext | undefined;

  constructor(context: AsyncContext | undefined) {
    this.context = context;
  }

  /** The scope of the function that has caused the running code. */
  get current(): FunctionScope | undefined {
    const scope = this.context?.getStore() as FunctionScope | undefined;
    return scope?.isOpen ? scope : undefined;
  }

  inside<Result>(scope: FunctionScope | undefined, action: () => Result): Result {
    return this.context === undefined ? action() : this.context.run(scope, action);
  }

  /** A connection serves all calls and watches, so it must not inherit the scope of the call that opens it. */
  outside<Result>(action: () => Result): Result {
    return this.inside(undefined, action);
  }
}
