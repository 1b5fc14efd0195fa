import { type Signal, signal } from '@preact/signals';
import { GrpcStatus } from '@quorate/api';
import { Deferred } from '@quorate/base';
import { GatewayError } from '../../gateway/errors.ts';

/** Asks the user for a login. The calls that need the login wait here, so that no input is lost. */
export class LoginPrompt {
  readonly pending: Signal<Deferred | undefined> = signal(undefined);

  /** Shows the dialog, and resolves after the login. */
  readonly ask = (): Promise<void> => {
    const request = this.pending.peek() ?? new Deferred();
    this.pending.value = request;
    return request.promise;
  };

  accept(): void {
    this.pending.peek()?.resolve();
    this.pending.value = undefined;
  }

  decline(): void {
    this.pending.peek()?.reject(new GatewayError('not signed in', GrpcStatus.Unauthenticated));
    this.pending.value = undefined;
  }
}
