/// <reference lib="esnext.disposable" preserve="true" />
import { type Client, type ConnectOptions, connect, type TlsOptions } from '@quorate/client';
import type { TlsSettings } from '@quorate/tls';
import { checkStopOptions } from './check-options.ts';
import type { RunningMember, StopOptions } from './start-member.ts';

/** A member inside a program. The member runs in the program's thread or in a worker thread. */
export interface EmbeddedMember extends Omit<RunningMember, 'isLeader'>, AsyncDisposable {
  /**
   * Creates a client of this member. The client is closed when the member stops. The client trusts the certificate and
   * the certificate authorities of `clientTls`. It sends a client certificate only if `options` contains a certificate.
   */
  client(options?: ConnectOptions): Client;
}

/** Windows cannot connect to the address that stands for all addresses, and no certificate has it. */
export function endpointsOf({ clientUrls }: Pick<RunningMember, 'clientUrls'>): string[] {
  return clientUrls.map((url) => url.replace(/\/\/(0\.0\.0\.0)?:/, '//127.0.0.1:').replace('//[::]:', '//[::1]:'));
}

export function withClients(running: Omit<RunningMember, 'isLeader'>, tls: TlsSettings): EmbeddedMember {
  const clients = new Set<Client>();
  const endpoints = endpointsOf(running);
  const stop = async (given?: StopOptions) => {
    const options = checkStopOptions(given);
    const closing = [...clients].map((client) => client.close());
    // Clients revoke their leases while the member still serves them.
    if (closing.length > 0 && options.graceful !== false) await Promise.allSettled(closing);
    await Promise.all([running.stop(options), ...closing]);
  };
  const added: Omit<EmbeddedMember, keyof typeof running> & Pick<EmbeddedMember, 'stop'> = {
    client(options = {}) {
      const needsCa = options.tls?.ca === undefined && endpoints.some((url) => /^\w+s:/.test(url));
      const client = connect(
        endpoints,
        needsCa ? { ...options, tls: { ...trustedCaOptions(tls), ...options.tls } } : options,
      );
      const close = client.close.bind(client);
      client.close = () => close().finally(() => clients.delete(client));
      clients.add(client);
      return client;
    },
    stop,
    [Symbol.asyncDispose]: () => stop(),
  };
  // A repair gives the member another id, so the getters must stay getters.
  return Object.assign(Object.create(Object.prototype, Object.getOwnPropertyDescriptors(running)), added);
}

/** Without a file the member has generated its certificate, which no authority has signed. */
function trustedCaOptions({ certFile, trustedCaFile }: TlsSettings): TlsOptions {
  return certFile === '' ? { skipVerification: true } : { ca: [certFile, trustedCaFile].filter((file) => file !== '') };
}
