import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectWithTls, TLSSocket } from 'node:tls';
import { sharedResolver, timeoutSignal } from '@quorate/base/node';
import type { TlsOptions } from '@quorate/client';
import type { Certificate } from '@quorate/doctor';
import { endpointAddress } from '@quorate/text-formats';
import { describeCertificate, linkedCertificates, securityLevelOptions } from '@quorate/tls/node';
import { connectionOptions, usesTls } from '../../metrics.ts';

const chainLengthMax = 8;

export interface Handshake {
  readonly isAccepted: boolean;
  /** Is empty without TLS. */
  readonly chain: readonly Certificate[];
}

/** Connects to an endpoint and reads its certificates. It accepts invalid ones, and sends no request. */
export async function handshake(endpoint: string, tls: TlsOptions | undefined, timeoutMs: number): Promise<Handshake> {
  const address = endpointAddress(endpoint);
  if (address === undefined) return { isAccepted: false, chain: [] };
  const cut = address.lastIndexOf(':');
  const host = address.slice(0, cut).replace(/^\[|\]$/g, '');
  const isUnix = /^unixs?:/i.test(endpoint);
  const target = isUnix
    ? { path: address.slice('unix:'.length) }
    : { host, port: Number(address.slice(cut + 1)), lookup: sharedResolver.lookup };
  const servername = tls?.serverName ?? (isUnix || isIP(host) !== 0 ? undefined : host);
  const signal = timeoutSignal(timeoutMs);
  let socket: Socket | undefined;
  let isAccepted = false;
  try {
    socket = usesTls(endpoint, tls)
      ? connectWithTls({
          ...target,
          ...securityLevelOptions(),
          ...connectionOptions(tls),
          servername,
          rejectUnauthorized: false,
        })
      : connect(target);
    await once(
      socket.on('error', () => {}),
      'connect',
      { signal },
    );
    isAccepted = true;
    if (!(socket instanceof TLSSocket)) return { isAccepted, chain: [] };
    await once(socket, 'secureConnect', { signal });
    const chain = linkedCertificates(socket.getPeerCertificate(true)).slice(0, chainLengthMax);
    return { isAccepted, chain: chain.map((raw, i) => certificateOf(raw, endpoint, i > 0)) };
  } catch {
    // The call Status fails too, and reports the reason.
    return { isAccepted, chain: [] };
  } finally {
    socket?.destroy();
  }
}

export function ownCertificates(tls: TlsOptions | undefined): Certificate[] {
  const { cert } = connectionOptions(tls);
  return cert === undefined ? [] : [certificateOf(cert, undefined, false)];
}

function certificateOf(content: Buffer, endpoint: string | undefined, isIssuer: boolean): Certificate {
  return { endpoint, isIssuer, ...describeCertificate(new X509Certificate(content)) };
}
