import { lookup } from 'node:dns/promises';
import { PermanentError } from './retry.mjs';

/**
 * Fails if the members would advertise names that do not exist. The members would work, so only clients would notice.
 * @param {string} serviceDomain
 * @param {string} resolvConf
 * @param {(host: string) => Promise<unknown>} resolve
 */
export async function checkDomain(serviceDomain, resolvConf, resolve = lookup) {
  const domain = /^search \S+ svc\.(\S+?)\.?(\s|$)/m.exec(resolvConf)?.[1];
  if (domain === undefined || ['svc', `svc.${domain}`].includes(serviceDomain)) return;
  // A cluster may have a second domain.
  await resolve(`kubernetes.default.${serviceDomain}.`).catch(() => {
    throw new PermanentError(`Clients cannot resolve names in ${serviceDomain}. Set clusterDomain=${domain}.`);
  });
}
