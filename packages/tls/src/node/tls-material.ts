import { X509Certificate } from 'node:crypto';
import type {
  ConnectionOptions,
  DetailedPeerCertificate,
  PeerCertificate,
  SecureContext,
  SecureContextOptions,
  SecureVersion,
  TLSSocket,
  TlsOptions,
} from 'node:tls';
import { addressText, type Logger, withTimeout } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import type { CertificateOwner } from '../certificate-owner.ts';
import { missingAuthority } from '../restrictions.ts';
import type { TlsSettings, TlsVersion } from '../tls-settings.ts';
import { CertificateInventory, type InventoryEntry } from './certificate-inventory.ts';
import { chooseCiphers, unknownSuite } from './cipher-suites.ts';
import { isAllowed, isValidFor, notAllowedText, ownerOf } from './client-certificate.ts';
import { OpenConnections, type RemoteChain } from './open-connections.ts';
import { ParsedCertificate } from './parsed-certificate.ts';
import { normalizeCertificates } from './pem.ts';
import { expiryProblem } from './pem-problems.ts';
import { halfPairError, problemText, tlsConfigError } from './problems.ts';
import { RevocationFile } from './revocation-file.ts';
import { securityLevelOptions } from './security-level.ts';
import { readTlsContents, type TlsContents, type TlsPaths, versionOfFiles } from './tls-files.ts';
import { linkedCertificates } from './trust.ts';

/** etcd's time limit for handshakes. */
export const handshakeTimeoutMs = 10_000;
const refreshWaitMs = 1_000;

/**
 * The TLS certificates and trusted authorities of a member, for its clients or for its peers. The object reads the
 * files again when they change.
 */
export class TlsMaterial {
  readonly settings: TlsSettings;
  private readonly inventory = new CertificateInventory();
  private readonly logger: Logger;
  private readonly common: SecureContextOptions;
  private readonly paths: readonly string[];
  private readonly verifies: boolean;
  private contents: TlsContents;
  private filesVersion: string;
  private activeRefresh: Promise<void> | undefined;
  private readonly listeners = new Set<() => void>();
  private readonly crl: RevocationFile | undefined;
  private readonly connections = new OpenConnections(() => this.refresh());

  private constructor(logger: Logger, settings: TlsSettings, common: SecureContextOptions, initial: InitialState) {
    this.logger = logger;
    this.settings = settings;
    this.common = common;
    this.paths = initial.paths;
    this.verifies = initial.verifies;
    this.contents = initial.contents;
    this.filesVersion = initial.filesVersion;
    this.crl = settings.crlFile === '' ? undefined : new RevocationFile(logger, settings.crlFile);
  }

  /**
   * Reads the files for the first time.
   * @param use `dials` tells whether the member also uses these certificates for outgoing connections
   * @throws CodedError tls/config with etcd's text
   */
  static async open(
    logger: Logger,
    settings: TlsSettings,
    use: { readonly dials: boolean } = { dials: false },
  ): Promise<TlsMaterial> {
    checkConflicts(settings);
    const common = commonOptions(logger, settings);
    const paths = pathsOf(settings);
    // This comes before the reading, so that files that change meanwhile are read again.
    const filesVersion = await versionOfFiles(paths);
    // A system trusts a hundred authorities or more, which take a while to read. They are read only if they are needed.
    const verifies = demandsCertificate(settings) || (use.dials && !settings.autoTls);
    const contents = await readTlsContents(settings, common, verifies);
    warnOfProblems(logger, contents);
    const material = new TlsMaterial(logger, settings, common, { paths, verifies, filesVersion, contents });
    // Outgoing connections do not wait for a refresh.
    await material.refreshRevocations();
    return material;
  }

  /** True if clients must send a certificate. */
  get demandsCertificate(): boolean {
    return demandsCertificate(this.settings);
  }

  /** The options of a server; undefined without a certificate. */
  get serverContext(): SecureContextOptions | undefined {
    return this.contents.server;
  }

  get serverOptions(): TlsOptions {
    return {
      ...this.contents.server,
      requestCert: this.demandsCertificate,
      rejectUnauthorized: this.demandsCertificate,
      handshakeTimeout: handshakeTimeoutMs,
    };
  }

  /** The options for connections to other members. */
  get clientOptions(): ConnectionOptions & { readonly secureContext: SecureContext } {
    const { autoTls, serverName } = this.settings;
    return {
      ...securityLevelOptions(),
      secureContext: this.contents.client,
      rejectUnauthorized: !autoTls,
      ...(serverName === '' ? {} : { servername: serverName }),
      checkServerIdentity: (host, certificate) => this.problemOfServer(host, certificate),
    };
  }

  /**
   * Returns the reason to reject the certificates of a client, although the handshake has accepted them: etcd's rules
   * reject them, or they depend on a revoked intermediate of the CA file.
   */
  chainProblem(chain: readonly X509Certificate[]): string | undefined {
    return this.contents.trust.problemOfClient(chain, this.anchorProblem);
  }

  /**
   * Returns the reason to reject a chain that `chainProblem` accepts: a certificate in the chain is revoked, or the
   * revocation list is unreadable.
   */
  revocationProblem(chain: readonly X509Certificate[]): string | undefined {
    return this.crl?.problemOfSent(chain.map((certificate) => new ParsedCertificate(certificate)));
  }

  /** Closes the connection of an accepted client when a later revocation list has a certificate of its chain. */
  watchClient(socket: TLSSocket, chain: readonly X509Certificate[]): void {
    if (this.crl !== undefined) this.connections.add(socket, 'client', chain);
  }

  /** Does the same for a new connection that uses `clientOptions`. */
  watchServer(socket: TLSSocket): void {
    if (this.crl === undefined) return;
    socket.once('secureConnect', () => {
      if (!socket.destroyed)
        this.connections.add(socket, 'server', this.chainOfServer(socket.getPeerCertificate(true)));
    });
  }

  /**
   * Returns a function that tells whether a new handshake would still be like that of this socket: the member has read
   * no other files since this call, and no certificate of the other end has expired.
   */
  watchHandshake(socket: TLSSocket): () => boolean {
    const { contents } = this;
    let notAfterMs: number | undefined;
    return () => {
      notAfterMs ??= Math.min(
        ...linkedCertificates(socket.getPeerCertificate(true) ?? {}).map(
          (raw) => new ParsedCertificate(raw).notAfterMs,
        ),
      );
      return this.contents === contents && Date.now() <= notAfterMs;
    };
  }

  /** Tells whether the CA file also admits the certificates of a CA that `other` trusts. */
  sharesAuthorityWith(other: TlsMaterial | undefined): boolean {
    return (
      this.demandsCertificate && other?.demandsCertificate === true && this.contents.trust.covers(other.contents.trust)
    );
  }

  /** The owner of the certificate for outgoing connections; undefined without a certificate. */
  get dialingOwner(): CertificateOwner | undefined {
    const file = this.contents.certificates.at(-1);
    return file && ownerOf(new X509Certificate(normalizeCertificates(file.content)));
  }

  /** Tells whether the certificate for incoming connections has this host name or address. */
  isValidFor(host: string): boolean {
    const [file] = this.contents.certificates;
    return file !== undefined && isValidFor(new X509Certificate(normalizeCertificates(file.content)), host);
  }

  /** Returns the certificates and authorities that were read last. */
  listCertificates(nowMs: number): InventoryEntry[] {
    return this.inventory.list(this.contents, nowMs);
  }

  /**
   * Records that a client's certificate and its authority are in use.
   * @returns a function to call when the client has disconnected
   */
  addClient(chain: readonly X509Certificate[], nowMs = Date.now()): (nowMs: number) => void {
    return this.inventory.addClient(chain, nowMs);
  }

  /**
   * Calls the listener when files have changed and were read.
   * @returns a function that removes the listener
   */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /**
   * Reads the files again if they have changed. Calls during a refresh get the same promise, which never rejects. A
   * hanging volume can occupy the whole thread pool, so the promise resolves after `refreshWaitMs` at the latest. With
   * a revocation list it waits on, because the previous list could admit a revoked client.
   */
  refresh(): Promise<void> {
    if (this.activeRefresh !== undefined) return this.activeRefresh;
    const reloaded = this.reloadIfChanged().finally(() => {
      this.activeRefresh = undefined;
    });
    this.activeRefresh = this.crl === undefined ? withTimeout(nodeClock, refreshWaitMs, reloaded, () => {}) : reloaded;
    return this.activeRefresh;
  }

  /** No handshake sees a new list before the connections that the list revokes are closed. */
  private async refreshRevocations(): Promise<void> {
    await this.crl?.refresh(() =>
      this.connections.close(
        (chain) => this.revocationOf(chain),
        ({ remoteAddress = '', remotePort }, error) => {
          const fields = { 'remote-addr': addressText(remoteAddress, remotePort), error };
          this.logger.warn('closed a connection with a revoked certificate', fields);
        },
      ),
    );
  }

  /** Only a revocation counts. An open connection outlasts its CA, so that a replacement of the CA fails no request. */
  private revocationOf({ role, certificates }: RemoteChain): string | undefined {
    const { trust } = this.contents;
    const ofSent = this.crl?.problemOfSent(certificates);
    if (ofSent !== undefined || !trust.anchors?.some(this.anchorProblem)) return ofSent;
    const sent = certificates.map(({ raw }) => raw);
    return trust.problemOf(role, sent) === undefined ? trust.problemOf(role, sent, this.anchorProblem) : undefined;
  }

  private readonly anchorProblem = (anchor: ParsedCertificate) => this.crl?.problemOfAnchor(anchor);

  private async reloadIfChanged(): Promise<void> {
    await this.refreshRevocations();
    const filesVersion = await versionOfFiles(this.paths);
    if (filesVersion === this.filesVersion) return;
    this.filesVersion = filesVersion;
    try {
      this.contents = await readTlsContents(this.settings, this.common, this.verifies);
    } catch (error) {
      // The previous contents stay in use, since files are often replaced one after the other.
      this.logger.warn('failed to reload TLS files; those before stay in use', {
        ...filesOf(this.settings),
        error: problemText(error),
      });
      return;
    }
    this.logger.info('reloaded TLS files', filesOf(this.settings));
    warnOfProblems(this.logger, this.contents);
    for (const listener of this.listeners) listener();
  }

  /**
   * Checks a server like Go: only its alternative names count, never its common name. The lists of allowed names and
   * the revocation list apply, too.
   */
  private problemOfServer(host: string, sent: PeerCertificate): Error | undefined {
    const problem = this.contents.trust.problemOfServer(sent, this.anchorProblem);
    if (problem !== undefined) return problem;
    const certificate = new X509Certificate(sent.raw);
    if (!isValidFor(certificate, host)) return new Error(`x509: certificate is not valid for ${host}`);
    if (!isAllowed(this.settings, certificate)) return new Error(notAllowedText);
    const revocation = this.crl && this.revocationProblem(this.chainOfServer(sent));
    return revocation === undefined ? undefined : new Error(revocation);
  }

  /** Node.js appends the issuers from the CA file, to which only `anchorProblem` applies. */
  private chainOfServer(sent: PeerCertificate): X509Certificate[] {
    const { anchors = [] } = this.contents.trust;
    return linkedCertificates(sent as DetailedPeerCertificate)
      .filter((raw, i) => i === 0 || !anchors.some((anchor) => anchor.raw.equals(raw)))
      .map((raw) => new X509Certificate(raw));
  }
}

function warnOfProblems(logger: Logger, { certificates, ignoredLines }: TlsContents): void {
  for (const [path, lines] of ignoredLines) logger.warn('ignored PEM blocks of a TLS file', { path, lines });
  for (const file of certificates) {
    const problem = expiryProblem(file, Date.now());
    if (problem !== undefined)
      logger.warn('others will refuse a TLS certificate', { error: problem, advice: 'Replace it.' });
  }
}

interface InitialState {
  readonly paths: readonly string[];
  readonly verifies: boolean;
  readonly contents: TlsContents;
  readonly filesVersion: string;
}

function demandsCertificate({ trustedCaFile }: TlsSettings): boolean {
  return trustedCaFile !== '';
}

function pathsOf({ certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile }: TlsPaths): string[] {
  return [certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile].filter((path) => path !== '');
}

function filesOf({ certFile, keyFile, trustedCaFile }: TlsPaths): Record<string, string> {
  return { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': trustedCaFile };
}

/** The order of the checks is etcd's. */
function checkConflicts(settings: TlsSettings): void {
  const { certFile, keyFile, clientCertFile, clientKeyFile, allowedCommonNames, allowedHostnames } = settings;
  const halfPair = halfPairError(certFile, keyFile);
  if (halfPair !== undefined) throw halfPair;
  if ((clientCertFile === '') !== (clientKeyFile === '')) {
    throw tlsConfigError(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${clientKeyFile}, cert: ${clientCertFile}]`,
    );
  }
  if (allowedCommonNames.length > 0 && allowedHostnames.length > 0) {
    const list = (names: readonly string[]) => `[${names.map((name) => JSON.stringify(name)).join(' ')}]`;
    throw tlsConfigError(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${list(allowedCommonNames)}, hostnames=${list(allowedHostnames)})`,
    );
  }
  const withoutAuthority = missingAuthority(settings, (key) => key);
  if (withoutAuthority !== undefined) throw tlsConfigError(withoutAuthority);
}

/** @throws CodedError tls/config for a suite that etcd does not know */
export function checkCipherSuites(names: readonly string[]): void {
  const unknown = unknownSuite(names);
  if (unknown !== undefined) throw tlsConfigError(`unexpected TLS cipher suite ${JSON.stringify(unknown)}`);
}

function commonOptions(logger: Logger, settings: TlsSettings): SecureContextOptions {
  const { cipherSuites, minVersion, maxVersion } = settings;
  checkCipherSuites(cipherSuites);
  const versions = {
    minVersion: nodeVersion(minVersion),
    ...(maxVersion === '' ? {} : { maxVersion: nodeVersion(maxVersion) }),
  };
  if (cipherSuites.length === 0) return { ...versions, ...securityLevelOptions() };
  const { ciphers, missing } = chooseCiphers(cipherSuites);
  if (missing.length > 0) {
    logger.warn('cipher suites that the OpenSSL of this Node is built without', { 'cipher-suites': missing });
  }
  return { ...versions, ciphers, ...securityLevelOptions(ciphers), honorCipherOrder: true };
}

function nodeVersion(version: TlsVersion): SecureVersion {
  return version === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2';
}
