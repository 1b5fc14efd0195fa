import type { Logger, Timer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import type { Client, Lease, Mirror } from '@quorate/client';
import type { ProxyAddress } from '@quorate/proxy';

/** The value of an entry has the format of etcd's name resolver. */
interface Entry {
  readonly Addr: string;
  readonly Metadata?: unknown;
}

export interface RegistryOptions {
  readonly prefix: string;
  readonly ttlSeconds: number;
  readonly name: string;
  readonly address: string;
}

const retryMs = 1_000;

/**
 * Registers this proxy under the key `<prefix>/<address>` with a lease, and follows the keys of the others. The key of
 * a stopped proxy expires.
 */
export class ProxyRegistry {
  private readonly client: Client;
  private readonly options: RegistryOptions;
  private readonly logger: Logger;
  private entries: Mirror<string> | undefined;
  private retryTimer: Timer | undefined;
  private isStopped = false;

  /** @param client belongs to the registry */
  constructor(client: Client, logger: Logger, options: RegistryOptions) {
    this.client = client;
    this.logger = logger;
    this.options = options;
  }

  get proxies(): readonly ProxyAddress[] {
    const { name, address } = this.options;
    return this.entries === undefined || this.entries.signal.aborted
      ? [{ name, address }]
      : [...this.entries].flatMap(({ value }) => readEntry(value));
  }

  start(): void {
    this.run().catch((error: unknown) => {
      if (this.isStopped) return;
      this.logger.warn('failed to register the proxy', { error: String(error) });
      this.retryTimer = nodeClock.setTimer(retryMs, () => this.start());
    });
  }

  private async run(): Promise<void> {
    this.entries ??= await this.client.mirror(`${this.options.prefix}/`);
    const lease = await this.register();
    // A lost lease is replaced at once.
    lease.signal.addEventListener('abort', () => {
      if (!this.isStopped) this.start();
    });
  }

  private async register(): Promise<Lease> {
    const { prefix, address, name, ttlSeconds } = this.options;
    const lease = await this.client.grantLease(ttlSeconds);
    const value = JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name }) });
    await this.client.put(`${prefix}/${address}`, value, { lease });
    this.logger.info('registered proxy', { addr: address, prefix });
    return lease;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.retryTimer?.cancel();
    await this.client.close();
  }
}

/** Entries of other programs may have another format and are ignored. */
function readEntry(text: string): ProxyAddress[] {
  try {
    const { Addr: address, Metadata: metadata } = JSON.parse(text) as Entry;
    if (typeof address !== 'string') return [];
    const { name } = (typeof metadata === 'string' ? JSON.parse(metadata) : (metadata ?? {})) as { name?: unknown };
    return [{ name: typeof name === 'string' ? name : '', address }];
  } catch {
    return [];
  }
}
