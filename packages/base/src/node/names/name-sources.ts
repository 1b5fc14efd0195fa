import { wordsOf } from './resolv-conf.ts';

/**
 * A source of addresses. Only the system's library can ask the last two: a `local` source is responsible for this name,
 * and an `other` source, such as LDAP, may know any name.
 */
export type NameSource = 'files' | 'dns' | 'local' | 'other';

/** Returns the services in the line `hosts` of `/etc/nsswitch.conf`, without actions such as `[NOTFOUND=return]`. */
export function parseNsswitch(text: string): string[] {
  const services = wordsOf(/^[ \t]*hosts[ \t]*:([^#\n]*)/m.exec(text)?.[1]?.replace(/\[.*?\]/g, ' ') ?? '');
  return services.length > 0 ? services : ['files', 'dns'];
}

/** Returns the sources that may know a name, in their order. */
export function sourcesOf(name: string, services: readonly string[], hostname: string): NameSource[] {
  const plain = name.toLowerCase().replace(/\.$/, '');
  const isOwn = plain === hostname.toLowerCase() || /(?:^|\.)localhost(?:\.localdomain)?$|^_[a-z]+$/.test(plain);
  const sources = services.flatMap((service): NameSource[] => {
    if (service === 'files' || service === 'dns') return [service];
    if (service === 'myhostname') return isOwn ? ['local'] : [];
    // The module leaves longer names, such as those in `cluster.local`, to the next source.
    if (/^mdns[46]?_minimal$/.test(service)) return /^[^.]+\.local$/.test(plain) ? ['local'] : [];
    // systemd-resolved reads the hosts file, and usually is the server in resolv.conf.
    if (service === 'resolve') return ['files', isOwn ? 'local' : 'other', 'dns'];
    return [service.startsWith('mdns') && /^[^.]+\.local$/.test(plain) ? 'local' : 'other'];
  });
  return [...new Set(sources)];
}
