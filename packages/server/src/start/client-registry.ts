import { readFileSync } from 'node:fs';
import { CodedError } from '@quorate/base';
import { NameResolver } from '@quorate/base/node';
import { type Client, connect, type TlsOptions } from '@quorate/client';
import { endpointAddress, endpointProblem } from '@quorate/text-formats';
import { problemOfPair, readDefaultAuthorities } from '@quorate/tls/node';
import type { V3DiscoveryConfig } from '../config/discovery-config.ts';
import type { Registry } from '../membership/discovery/registry-cluster.ts';

/** Accesses the discovery keys in an etcd cluster. */
export class ClientRegistry implements Registry {
  private readonly resolver = new NameResolver();
  private readonly client: Client;

  /** @throws CodedError config/start, tls/config */
  static async open(config: V3DiscoveryConfig): Promise<ClientRegistry> {
    const urls = config.endpoints.map((endpoint) => urlOf(config, endpoint));
    const tls = tlsOf(config);
    const needsSystem = tls.ca === undefined && urls.some((url) => /^\w+s:/.test(url));
    return new ClientRegistry(urls, needsSystem ? { ...tls, ca: await readDefaultAuthorities() } : tls, config);
  }

  private constructor(urls: readonly string[], tls: TlsOptions, config: V3DiscoveryConfig) {
    const { user, password, requestTimeoutMs, keepaliveTimeMs, dialTimeoutMs } = config;
    this.client = connect(urls, {
      tls,
      lookup: this.resolver.lookup,
      timeoutMs: requestTimeoutMs || undefined,
      connectTimeoutMs: dialTimeoutMs || undefined,
      keepaliveMs: keepaliveTimeMs || undefined,
      credentials: user === '' ? undefined : { user, password },
    });
  }

  async get(key: string): Promise<string | undefined> {
    return (await this.client.get(key))?.value.trim();
  }

  async list(prefix: string): ReturnType<Registry['list']> {
    const range = this.client.range({ prefix });
    const entries = await range.toArray();
    return {
      entries: entries.map(({ key, value, createRevision }) => ({
        key: key.trim(),
        value: value.trim(),
        createRevision,
      })),
      revision: range.revision,
    };
  }

  async put(key: string, value: string): Promise<void> {
    await this.client.put(key, value);
  }

  async changed(prefix: string, sinceRevision: number): Promise<void> {
    for await (const _change of this.client.watch({ prefix }, { fromRevision: sinceRevision + 1 })) return;
  }

  close(): Promise<void> {
    return this.client.close().finally(() => this.resolver.cancel());
  }
}

function urlOf(config: V3DiscoveryConfig, endpoint: string): string {
  const address = endpointAddress(endpoint);
  if (address === undefined)
    throw new CodedError('config/start', `--discovery-endpoints: ${endpointProblem(endpoint)}`);
  const hasFile = [config.certFile, config.keyFile, config.caFile].some((file) => file !== '');
  const isSecure = hasFile || !config.insecureTransport || /^\W*(?:https|unixs):/.test(endpoint);
  if (address.startsWith('unix:')) return isSecure ? address.replace('unix:', 'unixs:') : address;
  return `${isSecure ? 'https' : 'http'}://${address}`;
}

function tlsOf({ certFile, keyFile, caFile, insecureSkipTlsVerify }: V3DiscoveryConfig): TlsOptions {
  const [cert, key, ca] = [certFile, keyFile, caFile].map((path) => (path === '' ? undefined : path));
  if (cert !== undefined && key !== undefined) {
    const problem = problemOfPair(
      { path: cert, content: readFileSync(cert) },
      { path: key, content: readFileSync(key) },
    );
    if (problem !== undefined) throw new CodedError('tls/config', problem);
  }
  return { cert, key, ca, skipVerification: insecureSkipTlsVerify };
}
