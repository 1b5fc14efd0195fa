import { CodedError, type Logger } from '@quorate/base';
import { canonicalAddress, type MemberUrl } from '@quorate/text-formats';

export interface SrvRecord {
  /** The host name. It may end with the dot of the DNS root. */
  readonly target: string;
  readonly port: number;
}

/** Sends DNS queries. */
export interface SrvResolver {
  /**
   * Returns the SRV records of a name such as `_etcd-server._tcp.example.org`, ordered by priority. Rejects when there
   * are none.
   */
  records(name: string): Promise<readonly SrvRecord[]>;
  /** Returns the first IP address of a host name. An address is returned unchanged. Rejects when there is none. */
  address(host: string): Promise<string>;
}

export interface SrvQuery {
  readonly domain: string;
  /** The suffix of the service names; empty for none. */
  readonly serviceName: string;
  /** The name of this member, and the URLs that identify it among the records. */
  readonly name: string;
  readonly advertisePeerUrls: readonly MemberUrl[];
}

const services = [
  { scheme: 'https', service: 'etcd-server-ssl' },
  { scheme: 'http', service: 'etcd-server' },
] as const;

/**
 * Returns the initial cluster from the SRV records of a domain, `name=url,…`. The record of this member gets its name;
 * the others are numbered.
 * @throws CodedError config/start when no record is found
 */
export async function findSrvCluster(
  deps: { readonly logger: Logger; readonly resolver: SrvResolver },
  query: SrvQuery,
): Promise<string> {
  const { logger } = deps;
  const { domain, name, serviceName, advertisePeerUrls } = query;
  const found: string[] = [];
  const problems: string[] = [];
  for (const { scheme, service: base } of services) {
    const service = serviceName === '' ? base : `${base}-${serviceName}`;
    const result = await clusterOf(deps.resolver, query, scheme, service);
    found.push(...result.nodes);
    if (result.problem !== undefined) problems.push(result.problem);
    logger.info(`get cluster for ${base} SRV`, {
      'service-scheme': scheme,
      'service-name': service,
      'server-name': name,
      'discovery-srv': domain,
      'advertise-peer-urls': advertisePeerUrls.map(({ href }) => href),
      'found-cluster': found,
      ...(result.problem === undefined ? {} : { error: result.problem }),
    });
  }
  const problem = problems.join('\n');
  if (problem !== '') logger.warn('failed to resolve during SRV discovery', { error: problem });
  if (found.length === 0) throw new CodedError('config/start', `error setting up initial cluster: ${problem}`);
  for (const node of found) logger.info('got bootstrap from DNS for etcd-server', { node });
  return found.join(',');
}

/** The members in the records of one service, and the last problem in reading them. */
interface ServiceNodes {
  readonly nodes: readonly string[];
  readonly problem?: string;
}

async function clusterOf(
  resolver: SrvResolver,
  { domain, name, advertisePeerUrls }: SrvQuery,
  scheme: string,
  service: string,
): Promise<ServiceNodes> {
  const nodes: string[] = [];
  let problem: string | undefined;
  let number = 0;
  try {
    const own = new Map<string, MemberUrl>();
    for (const url of advertisePeerUrls) {
      own.set(`${canonicalAddress(await resolver.address(url.host))} ${url.port}`, url);
    }
    for (const { target, port } of await resolver.records(`_${service}._tcp.${domain}`)) {
      const address = await resolver.address(target).catch((error: Error) => {
        problem = error.message;
        return undefined;
      });
      if (address === undefined) continue;
      const url = `${scheme}://${target.replace(/\.$/, '')}:${port}`;
      const ownUrl = own.get(`${canonicalAddress(address)} ${port}`);
      if (ownUrl === undefined) nodes.push(`${number++}=${url}`);
      else if (ownUrl.scheme === scheme) nodes.push(`${name}=${url}`);
      else
        problem = `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${ownUrl.href}`;
    }
  } catch (error) {
    problem = (error as Error).message;
  }
  // A record that cannot be resolved is ignored if another one is found.
  if (nodes.length > 0 || problem === undefined) return { nodes };
  return { nodes, problem: `error querying DNS SRV records for _${service} ${problem}` };
}
