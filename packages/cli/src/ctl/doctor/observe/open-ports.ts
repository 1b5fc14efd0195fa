// Tries the ports of the members as a stranger would: without a certificate and without a user.
import type { ClusterView, Failure, OpenPort, Ports, ViewedMember } from '@quorate/doctor';

/** The doctor tries at most so many URLs for each port of a member. */
const urlsMax = 16;

/** Only a listener on all addresses responds at this loopback address, so the test sends nothing to a network. */
const unusedLoopbackHost = '127.254.254.254';

export interface Stranger {
  /** Tells whether the member serves a stranger at the URL. A failure says why no member has responded there. */
  readonly isServed: (port: OpenPort['port'], url: string, memberId: bigint) => Promise<boolean | Failure>;
  /** Tells whether the host of the URL is a loopback address, or a name for such addresses. */
  readonly isLoopback: (url: string) => Promise<boolean>;
  /** Tells whether this machine accepts connections at each address of 127.0.0.0/8. */
  readonly routesAllLoopback: boolean;
  /** Gives an endpoint its scheme. */
  readonly urlOf: (endpoint: string) => string;
}

/** Finds the ports that serve a stranger at an address which other machines can use. */
export async function findOpenPorts(stranger: Stranger, view: ClusterView): Promise<Ports> {
  const open: OpenPort[] = [];
  const untested: [bigint, Failure][] = [];
  const tryPort = async (member: ViewedMember, port: OpenPort['port'], endpoint: string) => {
    const listed = port === 'peer' ? member.peerUrls : [...member.clientUrls, endpoint];
    const urls = await outsideUrls(stranger, listed, endpoint);
    // During a move to TLS, a client port serves http too.
    const all = [...new Set([...urls, ...(port === 'client' ? urls.map((url) => url.replace(/^https/, 'http')) : [])])];
    const results = await Promise.all(
      all.slice(0, urlsMax).map(async (url) => ({ url, result: await stranger.isServed(port, url, member.id) })),
    );
    const admitting = results.find(({ result }) => result === true);
    if (admitting !== undefined)
      return void open.push({ memberId: member.id, port, url: admitting.url.replace(unusedLoopbackHost, '0.0.0.0') });
    // Only a firewall, which may stop the doctor but not other machines, protects such a URL.
    const plain = results.find(
      ({ url, result }) => result !== false && url.startsWith('http:') && listed.includes(url),
    );
    if (plain !== undefined) untested.push([member.id, { problem: `a ${port} URL without TLS cannot be reached` }]);
  };
  await Promise.all(
    view.members.flatMap((member) => {
      const responder = view.responderOf(member.id);
      if (responder === undefined) return [];
      return (['client', 'peer'] as const).map((port) => tryPort(member, port, stranger.urlOf(responder.endpoint)));
    }),
  );
  return { open, untested };
}

/**
 * Returns the URLs that other machines would use. A member that advertises `localhost` may listen on all addresses, so
 * another address of its machine replaces a loopback host.
 */
async function outsideUrls(stranger: Stranger, urls: readonly string[], endpoint: string): Promise<string[]> {
  const isTcp = (url: string) => /^https?:/.test(url) && URL.canParse(url);
  const isRemote = isTcp(endpoint) && !(await stranger.isLoopback(endpoint));
  const ownHosts = stranger.routesAllLoopback ? [unusedLoopbackHost] : [];
  const hosts = isRemote ? [new URL(endpoint).hostname] : ownHosts;
  const lists = urls.filter(isTcp).map(async (url) => {
    if (!(await stranger.isLoopback(url))) return [url];
    return hosts.map((hostname) => Object.assign(new URL(url), { hostname }).origin);
  });
  return (await Promise.all(lists)).flat();
}
