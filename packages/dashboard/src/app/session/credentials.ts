import { toText } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';

export interface Credentials {
  /** It is empty without a login. */
  readonly token: string;
  /** The user of the token. It is empty if the page does not know the user. */
  readonly user: string;
}

export const anonymous: Credentials = { token: '', user: '' };

export async function authenticate(gateway: Gateway, name: string, password: string): Promise<Credentials> {
  const { token = '' } = await gateway.callOnce('auth/authenticate', { name, password }, '');
  return { token, user: name };
}

/** Takes a token that the user has got elsewhere. Only a JWT names its user. */
export function credentialsOf(token: string): Credentials {
  try {
    const claims = atob((token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/'));
    const { username } = JSON.parse(toText(claims) ?? '') as { readonly username?: unknown };
    return { token, user: typeof username === 'string' ? username : '' };
  } catch {
    return { token, user: '' };
  }
}
