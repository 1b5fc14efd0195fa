import { certificateHeader } from '@quorate/api';
import type { Peer } from '@quorate/transport';
import type { HttpRequest } from './http-types.ts';

/** An HTTP proxy adds one of these headers. The certificate is then that of the proxy, and not that of its client. */
const proxyHeaders: readonly string[] = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

/**
 * Returns the caller of a request that asks to run as the user of its own certificate. A browser presents its
 * certificate for every web page, but the CORS headers let no other page set the header that asks for this.
 */
export function certificateCallerOf({ headers, commonName, remoteAddress }: HttpRequest): Peer | undefined {
  if (commonName === '' || headers.get(certificateHeader) === undefined) return undefined;
  const origin = headers.get('origin');
  if (origin !== undefined && origin !== `https://${headers.get('host')}`) return undefined;
  if (proxyHeaders.some((name) => headers.get(name) !== undefined)) return undefined;
  const certificate = { commonName, verified: true, alternativeNames: [], serialNumber: '' };
  return { address: remoteAddress, secure: true, certificate };
}
