import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import type { TlsOptions } from '@quorate/client';
import { endpointAddress } from '@quorate/infrastructure';
import { connectionOptions, usesTls } from '../../metrics.ts';
import type { Certificate } from '../observations.ts';

const chainLengthMax = 8;

/** Returns the chain that an endpoint presents, or nothing without a handshake. It accepts an invalid chain, and sends no request. */
export async function presentedCertificates(
  endpoint: string,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<Certificate[]> {
  const address = endpointAddress(endpoint);
  if (address === undefined || !usesTls(endpoint, tls)) return [];
  const cut = address.lastIndexOf(':');
  const host = address.slice(0, cut).replace(/^\[|\]$/g, '');
  const target = /^unixs:/i.test(endpoint)
    ? { path: address.slice('unix:'.length) }
    : { host, port: Number(address.slice(cut + 1)) };
  const servername = tls?.serverName ?? ('host' in target && isIP(host) === 0 ? host : undefined);
  let socket: ReturnType<typeof connect> | undefined;
  try {
    socket = connect({ ...target, ...connectionOptions(tls), servername, rejectUnauthorized: false }).on(
      'error',
      () => {},
    );
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(timeoutMs) });
    const chain: DetailedPeerCertificate[] = [];
    let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
    // A root is its own issuer.
    for (
      ;
      next?.raw !== undefined && !chain.includes(next) && chain.length < chainLengthMax;
      next = next.issuerCertificate
    )
      chain.push(next);
    return chain.map(({ raw }, i) => certificateOf(raw, endpoint, i > 0));
  } catch {
    // The call Status fails too, and reports the reason.
    return [];
  } finally {
    socket?.destroy();
  }
}

export function ownCertificates(tls: TlsOptions | undefined): Certificate[] {
  const { cert } = connectionOptions(tls);
  return cert === undefined ? [] : [certificateOf(cert, undefined, false)];
}

function certificateOf(content: Buffer, endpoint: string | undefined, isIssuer: boolean): Certificate {
  const { subject = '', validFrom, validTo } = new X509Certificate(content);
  const validity = { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
  return { endpoint, isIssuer, subject: subject.replaceAll('\n', ', '), ...validity };
}
