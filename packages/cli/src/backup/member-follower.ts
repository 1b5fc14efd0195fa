import { instanceStatus, services } from '@quorate/api';
import type { Clock, Logger, Timer } from '@quorate/base';
import type { Client } from '@quorate/client';
import { endpointAddress, isLoopbackUrl } from '@quorate/text-formats';

export interface MemberFollowerDeps {
  /** The client of the job. Its first endpoints always stay. */
  readonly client: Pick<Client, 'call' | 'endpoints' | 'setEndpoints'>;
  /** Returns a client for one URL, with the certificates and the user of the job. */
  readonly connect: (url: string) => Pick<Client, 'call' | 'close'>;
  readonly logger: Logger;
}

interface ClusterView {
  /** A restored cluster may keep its cluster id, but it gets another instance id. */
  readonly identity: string;
  readonly voterUrls: readonly string[];
}

const { MemberList } = services.Cluster.methods;
const timeoutMs = 5_000;
const updateMs = 10_000;

/** Adds the addresses of new and moved members to the endpoints of the backup job. */
export class MemberFollower {
  private readonly deps: MemberFollowerDeps;
  private readonly given: readonly string[];
  private added: readonly string[] = [];
  /** The identity of the cluster that has advertised one of the given endpoints. */
  private followed: string | undefined;
  private readonly closing = new AbortController();
  private timer: Timer | undefined;
  private readonly needsTls: boolean;

  /** @param options `hasTls` tells whether an endpoint without a scheme uses TLS */
  constructor(deps: MemberFollowerDeps, { hasTls }: { readonly hasTls: boolean }) {
    this.deps = deps;
    this.given = [...deps.client.endpoints];
    this.needsTls = hasTls && !this.given.every((endpoint) => /^(?:http|unix):/i.test(endpoint));
  }

  /** Updates the endpoints now, and then regularly until {@link close}. */
  start(clock: Clock): void {
    void this.update().then(() => {
      if (!this.closing.signal.aborted) this.timer = clock.setTimer(updateMs, () => this.start(clock));
    });
  }

  /** Compares the endpoints with the members. It never rejects, because the job reports a cluster that fails. */
  async update(): Promise<void> {
    const view = await viewOf(this.deps.client, this.closing.signal);
    if (view === undefined) return;
    if (view.identity !== this.followed) {
      // Another cluster has taken over an endpoint. Only a given endpoint may lead the job to another cluster.
      if (this.added.length > 0) return this.setAdded(await this.keepProven(this.added));
      // Endpoints that no member advertises are proxies or load balancers, which the job must not bypass.
      if (!view.voterUrls.some((url) => this.isGiven(url))) return;
      this.followed = view.identity;
    }
    const wanted = view.voterUrls.filter((url) => !this.isGiven(url) && this.mayUse(url));
    const proven = await this.keepProven(wanted.filter((url) => !this.added.includes(url)));
    this.setAdded([...this.added.filter((url) => wanted.includes(url)), ...proven]);
  }

  close(): void {
    this.closing.abort();
    this.timer?.cancel();
  }

  private isGiven(url: string): boolean {
    return this.given.some((endpoint) => endpointAddress(endpoint) === endpointAddress(url));
  }

  /** The password of root must not go without TLS, or to a local program at the loopback address of a remote member. */
  private mayUse(url: string): boolean {
    if (!/^https?:/.test(url) || /^\w+:\/\/(?:0\.0\.0\.0|\[::\]):/.test(url)) return false;
    if (url.startsWith('http:') && this.needsTls) return false;
    return !isLoopbackUrl(url) || this.given.every((endpoint) => isLoopbackUrl(`http://${endpointAddress(endpoint)}`));
  }

  /** Returns the URLs at which the followed cluster responds. */
  private async keepProven(urls: readonly string[]): Promise<string[]> {
    const identityAt = async (url: string) => {
      const client = this.deps.connect(url);
      return (await viewOf(client, this.closing.signal).finally(() => client.close()))?.identity;
    };
    const found = await Promise.all(urls.map((url) => identityAt(url).catch(() => undefined)));
    return urls.filter((_, i) => found[i] !== undefined && found[i] === this.followed);
  }

  private setAdded(urls: readonly string[]): void {
    if (this.closing.signal.aborted || urls.join() === this.added.join()) return;
    this.added = urls;
    const endpoints = [...this.given, ...urls];
    this.deps.client.setEndpoints(endpoints);
    this.deps.logger.info('following the members of the cluster', { endpoints });
  }
}

/** The list is linearizable, so a member that a majority has left behind does not respond. */
async function viewOf(client: Pick<Client, 'call'>, signal: AbortSignal): Promise<ClusterView | undefined> {
  try {
    const { header, members } = await client.call(MemberList, { linearizable: true }, { timeoutMs, signal });
    const { instance } = await client.call(instanceStatus, {}, { timeoutMs, signal });
    const urls = members.flatMap(({ isLearner, clientUrls }) => (isLearner ? [] : [...new Set(clientUrls)]));
    // A URL that several members advertise belongs to a load balancer.
    const voterUrls = urls.filter((url) => urls.indexOf(url) === urls.lastIndexOf(url));
    return { identity: `${header?.clusterId}/${instance}`, voterUrls };
  } catch {
    return undefined;
  }
}
