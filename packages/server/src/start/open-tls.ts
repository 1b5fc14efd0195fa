import { join } from 'node:path';
import { CodedError, type Logger } from '@quorate/base';
import { isSecure, type MemberUrl } from '@quorate/text-formats';
import type { TlsSettings } from '@quorate/tls';
import { checkCipherSuites, TlsMaterial, tlsConfigError, withSelfSigned } from '@quorate/tls/node';
import type { MemberConfig } from '../config/config.ts';

interface OpenOptions {
  /** A missing self-signed certificate is not created, so the result cannot serve. */
  readonly dryRun?: boolean;
}

/**
 * Opens the certificates for connections between members. Returns undefined if these do not use TLS. Checks the
 * settings in etcd's order.
 * @throws CodedError tls/config
 */
export async function openPeerTls(
  logger: Logger,
  config: MemberConfig,
  options: OpenOptions = {},
): Promise<TlsMaterial | undefined> {
  checkCipherSuites(config.peerTls.cipherSuites);
  const settings = await withSelfSignedCertificate(logger, config, 'peer', config.listenPeerUrls, options);
  const hasPair = settings.autoTls || hasCertificate(settings);
  if (hasPair) logger.info('starting with peer TLS', logFields(settings));
  for (const url of config.listenPeerUrls) {
    if (isSecure(url) && !hasPair) {
      throw tlsConfigError(`cannot listen on TLS for ${url.host}:${url.port}: KeyFile and CertFile are not presented`);
    }
    if (url.scheme !== 'http') continue;
    const field = { 'peer-url': url.href };
    if (hasPair) {
      logger.warn('scheme is HTTP while key and cert files are present; ignoring key and cert files', field);
    }
    if (settings.clientCertAuth) {
      logger.warn(
        'scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client cert auth for this URL',
        field,
      );
    }
  }
  // With only a certificate authority a member can connect to others, but cannot listen.
  return hasPair || settings.trustedCaFile !== '' ? TlsMaterial.open(logger, settings, { dials: true }) : undefined;
}

/**
 * Opens the certificates for client listeners. Returns undefined if none uses TLS. Checks the settings in etcd's order.
 * @param urls the URLs that listen for clients
 * @param metricsUrls the URLs that listen only for metrics
 * @throws CodedError tls/config
 */
export async function openClientTls(
  logger: Logger,
  config: MemberConfig,
  urls: readonly MemberUrl[],
  metricsUrls: readonly MemberUrl[] = [],
  options: OpenOptions = {},
): Promise<TlsMaterial | undefined> {
  checkCipherSuites(config.clientTls.cipherSuites);
  const settings = await withSelfSignedCertificate(logger, config, 'client', urls, options);
  const hasPair = settings.autoTls || hasCertificate(settings);
  for (const url of urls) {
    if (isSecure(url)) {
      if (hasPair) continue;
      throw tlsConfigError(
        `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url.href} with HTTPS scheme`,
      );
    }
    const field = { 'client-url': url.href };
    if (hasPair) {
      logger.warn('scheme is http or unix while key and cert files are present; ignoring key and cert files', field);
    }
    if (settings.clientCertAuth) {
      logger.warn(
        'scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL',
        field,
      );
    }
  }
  const isMetricsSecure = metricsUrls.some(isSecure);
  if (isMetricsSecure && !hasPair) {
    throw tlsConfigError('client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url');
  }
  if (!isMetricsSecure && !urls.some(isSecure)) return undefined;
  logger.info('starting with client TLS', logFields(settings));
  return TlsMaterial.open(logger, settings, { dials: false });
}

/** One file of the pair is enough here. Reading the pair reports the missing one. */
function hasCertificate({ certFile, keyFile }: TlsSettings): boolean {
  return certFile !== '' || keyFile !== '';
}

/** Adds a self-signed certificate if the settings ask for one. Nobody verifies that certificate. */
async function withSelfSignedCertificate(
  logger: Logger,
  config: MemberConfig,
  role: 'client' | 'peer',
  urls: readonly MemberUrl[],
  options: OpenOptions,
): Promise<TlsSettings> {
  const settings = role === 'peer' ? config.peerTls : config.clientTls;
  if (!settings.autoTls) return settings;
  if (hasCertificate(settings)) {
    logger.warn(`ignoring ${role} auto TLS since certs given`);
    return { ...settings, autoTls: false };
  }
  if (config.inMemory) throw tlsConfigError('certificates that a member makes for itself need a data directory');
  try {
    return await withSelfSigned(logger, settings, {
      ...options,
      folder: join(config.dataDir, 'fixtures', role),
      hosts: [...new Set(urls.filter(({ scheme }) => !scheme.startsWith('unix')).map(({ host }) => host))],
      validityYears: config.selfSignedValidityYears,
    });
  } catch (error) {
    throw new CodedError('tls/self-signed', `failed to get ${role} self-signed certs`, { cause: error });
  }
}

function logFields(settings: TlsSettings): Readonly<Record<string, unknown>> {
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, clientCertAuth, crlFile } = settings;
  const info = `cert = ${certFile}, key = ${keyFile}, client-cert=${clientCertFile}, client-key=${clientKeyFile}, trusted-ca = ${trustedCaFile}, client-cert-auth = ${clientCertAuth}, crl-file = ${crlFile}`;
  return { 'tls-info': info, 'cipher-suites': settings.cipherSuites };
}
