import { type Signal, signal } from '@preact/signals';
import { Deferred } from '@quorate/base';
import { toText } from '../../gateway/bytes.ts';
import { GatewayError } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';

/** Why the page asks for a login. */
export type LoginReason = 'required' | 'expired';

/** Returns the user that a JWT names. The result is empty for other tokens. */
function userOfToken(token: string): string {
  try {
    const claims = atob((token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/'));
    const { username } = JSON.parse(toText(claims) ?? '') as { readonly username?: unknown };
    return typeof username === 'string' ? username : '';
  } catch {
    return '';
  }
}

/** The login of the user. Calls that need one wait here, so that no input is lost. */
export class Session {
  /** The name of the user; empty without a login. */
  readonly user: Signal<string> = signal('');
  /** Counts the sign-outs. What was shown before one must disappear. */
  readonly signOuts: Signal<number> = signal(0);
  readonly asksFor: Signal<LoginReason | undefined> = signal(undefined);
  private request: Deferred | undefined;

  /** Shows the login and resolves after it. */
  readonly login = (): Promise<void> => {
    if (this.request === undefined) {
      this.request = new Deferred();
      this.asksFor.value = this.user.value === '' ? 'required' : 'expired';
    }
    return this.request.promise;
  };

  async authenticate(gateway: Gateway, name: string, password: string): Promise<void> {
    const { token = '' } = await gateway.callOnce('auth/authenticate', { name, password }, '');
    this.useToken(gateway, token, name);
  }

  /** Uses a token that the user has got elsewhere, for example a JWT. */
  useToken(gateway: Gateway, token: string, name: string = userOfToken(token)): void {
    gateway.token = token;
    gateway.tokenUser = name;
    this.user.value = name || 'token';
    this.finish(({ resolve }) => resolve());
  }

  decline(): void {
    this.finish(({ reject }) => reject(new GatewayError('not signed in', 16, 'login')));
  }

  signOut(gateway: Gateway): void {
    gateway.token = '';
    gateway.tokenUser = '';
    this.user.value = '';
    this.signOuts.value++;
  }

  private finish(settle: (request: Deferred) => void): void {
    const { request } = this;
    this.request = undefined;
    this.asksFor.value = undefined;
    if (request !== undefined) settle(request);
  }
}
