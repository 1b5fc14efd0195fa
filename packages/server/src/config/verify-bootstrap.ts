import { CodedError, type Reason } from '@quorate/base';
import type { MemberConfig } from './config.ts';
import { UrlMatcher, type UrlMatcherDeps } from './url-match.ts';

/** The part of the configuration that describes a new cluster. */
export type NewClusterConfig = Pick<
  MemberConfig,
  'name' | 'initialCluster' | 'initialClusterToken' | 'advertisePeerUrls'
>;

function refuse(message: string, reason?: Reason): never {
  throw new CodedError('bootstrap/config', message, { reason });
}

/**
 * Checks the configuration of a new cluster. This member must be in the initial cluster with the URLs that it
 * advertises, and no URL may occur twice.
 * @throws CodedError bootstrap/config with etcd's message
 */
export async function verifyNewCluster(deps: UrlMatcherDeps, config: NewClusterConfig): Promise<void> {
  const own = ownUrls(config);
  await verifyAdvertised(deps, config, own);
  verifyUnique(config);
}

/**
 * Checks the configuration of a member that joins a cluster. The cluster already has the URLs of the member, so they
 * may differ here.
 * @throws CodedError bootstrap/config
 */
export function verifyJoin(config: MemberConfig): void {
  ownUrls(config);
  verifyUnique(config);
}

function ownUrls(config: Pick<MemberConfig, 'name' | 'initialCluster'>): readonly string[] {
  const { name, initialCluster } = config;
  return (
    initialCluster.get(name) ??
    refuse(`couldn't find local name ${JSON.stringify(name)} in the initial cluster configuration`, 'bootstrap/name')
  );
}

function verifyUnique({ initialCluster }: Pick<MemberConfig, 'initialCluster'>): void {
  const urls = [...initialCluster.values()].flat();
  if (new Set(urls).size < urls.length) refuse(`initial cluster ${describe(initialCluster)} has duplicate url`);
}

async function verifyAdvertised(deps: UrlMatcherDeps, config: NewClusterConfig, own: readonly string[]): Promise<void> {
  const { name } = config;
  const advertised = config.advertisePeerUrls.map((url) => url.href);
  const match = await new UrlMatcher(deps).match(advertised, own);
  if (match.isEqual) return;
  const list = [...advertised].sort().join(',');
  const missing = own.filter((url) => !advertised.includes(url)).map((url) => `${name}=${url}`);
  if (missing.length > 0) {
    const what = missing.join(',');
    const message = `--initial-cluster has ${what} but missing from --initial-advertise-peer-urls=${list} (${match.detail})`;
    if (what === 'default=http://localhost:2380') refuse(message, 'bootstrap/default-member');
    refuse(message, own.length === advertised.length ? 'bootstrap/peer-url' : 'bootstrap/repeated-name');
  }
  // In this message etcd prints the advertised URLs under the name of this member as the initial cluster.
  const shown = describe(new Map([[name, advertised]]));
  const extra = advertised.filter((url) => !own.includes(url));
  if (extra.length > 0) {
    const message = `--initial-advertise-peer-urls has ${extra.join(',')} but missing from --initial-cluster=${shown}`;
    refuse(message, 'bootstrap/peer-url');
  }
  refuse(`failed to resolve ${list} to match --initial-cluster=${shown} (${match.detail})`);
}

/** Formats the initial cluster like the flag, sorted. */
function describe(members: ReadonlyMap<string, readonly string[]>): string {
  return [...members]
    .flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`))
    .sort()
    .join(',');
}
