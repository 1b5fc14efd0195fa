// Connects to members without a certificate and without a user.
import { once } from 'node:events';
import { services } from '@quorate/api';
import { sharedResolver, timeoutSignal } from '@quorate/base/node';
import { isFailure } from '@quorate/doctor';
import { endpointAddress, isLoopbackUrl } from '@quorate/text-formats';
import { readPage, usesTls } from '../../metrics.ts';
import type { Session } from '../../session.ts';
import type { Stranger } from './open-ports.ts';
import type { Prober } from './prober.ts';

const { Range } = services.KV.methods;

const hostOf = (address: string): string => (address.includes(':') ? `[${address}]` : address);
const isLoopbackAddress = (address: string): boolean => isLoopbackUrl(`http://${hostOf(address)}`);

export function networkStranger(session: Session, prober: Prober): Stranger {
  return {
    async isServed(port, url, memberId) {
      if (port === 'client') {
        const request = Range.request.create({ key: Buffer.from('health'), countOnly: true, serializable: true });
        const response = await prober.callAsStranger(url, Range, request);
        if (!isFailure(response)) return response.header?.memberId === memberId;
        return response.symbol === undefined ? response : false;
      }
      return readPage(url, '/members', { skipVerification: true }, prober.timeoutMs).then(
        // JSON.parse would round the id.
        ({ text = '' }) => new RegExp(`"id":${memberId}\\b`).test(text),
        (error: Error) => ({ problem: error.message }),
      );
    },
    async isLoopback(url) {
      if (isLoopbackUrl(url)) return true;
      const addresses = await Promise.race([
        sharedResolver.forward(new URL(url).hostname.replace(/^\[|\]$/g, '')).catch(() => []),
        once(timeoutSignal(prober.timeoutMs), 'abort').then(() => []),
      ]);
      return addresses.length > 0 && addresses.every(isLoopbackAddress);
    },
    // macOS routes only 127.0.0.1, and lets a connection to another loopback address hang.
    routesAllLoopback: process.platform !== 'darwin',
    urlOf(endpoint) {
      const scheme = usesTls(endpoint, session.settings.options.tls) ? 'https' : 'http';
      return /^unixs?:/i.test(endpoint) ? endpoint : `${scheme}://${endpointAddress(endpoint)}`;
    },
  };
}
