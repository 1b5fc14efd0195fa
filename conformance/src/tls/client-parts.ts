import type { ClientVersion, ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import type { CertificateAuthority, LeafFiles } from './certificates.ts';

/** The files that all parts of the suite use. */
export interface TlsFixture {
  readonly folder: string;
  readonly authority: CertificateAuthority;
  readonly other: CertificateAuthority;
  /** The server certificate is valid for 127.0.0.1 and localhost. */
  readonly server: LeafFiles;
  readonly client: LeafFiles;
}

/** One version of etcdctl, with the etcd of that version. */
export interface ClientRun {
  readonly version: ClientVersion;
  readonly reference: ServerKind;
  readonly options: Options;
  readonly report: Report;
}

export type ClientCase = {
  readonly name: string;
  /** The expected result of the reference. */
  readonly works: boolean;
} & (
  | { readonly flags: readonly string[]; readonly scheme?: 'http' }
  | { readonly handshake: { readonly maxVersion?: 'TLSv1.2'; readonly ciphers?: string } }
);

/** Servers with the same flags, and the client calls to each of them. */
export interface ClientPart {
  readonly name: string;
  /** Skips the part with etcd 3.4, which does not support the flags. */
  readonly needs37?: true;
  /** Skips the comparison of the logs, because etcd does not log these rejections. */
  readonly logsNothing?: true;
  readonly args: readonly string[];
  readonly cases: readonly ClientCase[];
}

const caFlag = ({ authority }: TlsFixture) => `--cacert=${authority.file}`;
const withCertificate = (fixture: TlsFixture, { cert, key } = fixture.client) => [
  caFlag(fixture),
  `--cert=${cert}`,
  `--key=${key}`,
];
export const certificateArgs = ({ cert, key }: LeafFiles) => [`--cert-file=${cert}`, `--key-file=${key}`];
const serverArgs = ({ server }: TlsFixture) => certificateArgs(server);
const skipVerify = '--insecure-skip-tls-verify';
const transport = '--insecure-transport=false';

export async function makeClientParts(fixture: TlsFixture): Promise<ClientPart[]> {
  return [
    serverCertificateOnly(fixture),
    await serverOfAnotherHost(fixture),
    await caFileOnly(fixture),
    await revoked(fixture),
    await allowedHostname(fixture),
    ...versionsAndSuites(fixture),
    autoTls(fixture),
  ];
}

function serverCertificateOnly(fixture: TlsFixture): ClientPart {
  return {
    name: 'server certificate only',
    args: serverArgs(fixture),
    cases: [
      { name: 'client with its CA', works: true, flags: [caFlag(fixture)] },
      { name: 'client with an unrequested certificate', works: true, flags: withCertificate(fixture) },
      { name: 'client without verification', works: true, flags: [transport, skipVerify] },
      { name: 'client with the CAs of the system', works: false, flags: [transport] },
      { name: 'client with another CA', works: false, flags: [`--cacert=${fixture.other.file}`] },
      { name: 'client without TLS', works: false, flags: [], scheme: 'http' },
      { name: 'handshake', works: true, handshake: {} },
    ],
  };
}

async function serverOfAnotherHost(fixture: TlsFixture): Promise<ClientPart> {
  const otherAddress = await fixture.authority.issue('other-address', { hosts: ['10.9.8.7', 'other.example'] });
  return {
    name: 'server certificate for another address',
    args: certificateArgs(otherAddress),
    cases: [
      { name: 'client with its CA', works: false, flags: [caFlag(fixture)] },
      { name: 'client without verification', works: true, flags: [transport, skipVerify] },
    ],
  };
}

async function caFileOnly(fixture: TlsFixture): Promise<ClientPart> {
  const foreign = await fixture.other.issue('foreign');
  const expired = await fixture.authority.issue('expired', { isExpired: true });
  const serverUse = await fixture.authority.issue('server-use', { usages: ['server'] });
  const otherAddress = await fixture.authority.issue('client-other-address', { hosts: ['10.9.8.7'] });
  return {
    name: 'a CA file without client-cert-auth requires certificates',
    args: [...serverArgs(fixture), `--trusted-ca-file=${fixture.authority.file}`],
    cases: [
      { name: 'client with a certificate', works: true, flags: withCertificate(fixture) },
      {
        name: 'client with a certificate for another address',
        works: true,
        flags: withCertificate(fixture, otherAddress),
      },
      { name: 'client without a certificate', works: false, flags: [caFlag(fixture)] },
      { name: 'client with a certificate of another CA', works: false, flags: withCertificate(fixture, foreign) },
      { name: 'client with an expired certificate', works: false, flags: withCertificate(fixture, expired) },
      { name: 'client with a server certificate', works: false, flags: withCertificate(fixture, serverUse) },
    ],
  };
}

async function revoked(fixture: TlsFixture): Promise<ClientPart> {
  const serials = ['0fa0', '00b1b2b3b4b5b6b7b8b9'];
  const clients = await Promise.all(
    serials.map((serialNumber) => fixture.authority.issue(`revoked-${serialNumber}`, { serialNumber })),
  );
  const crl = await fixture.authority.revoke('revoked', serials);
  return {
    name: 'certificate revocation list',
    args: [
      ...serverArgs(fixture),
      ...['--client-cert-auth', `--trusted-ca-file=${fixture.authority.file}`, `--client-crl-file=${crl}`],
    ],
    cases: [
      { name: 'client with a certificate', works: true, flags: withCertificate(fixture) },
      ...clients.map((files, i) => ({
        name: `client with revoked certificate ${serials[i]}`,
        works: false,
        flags: withCertificate(fixture, files),
      })),
    ],
  };
}

async function allowedHostname(fixture: TlsFixture): Promise<ClientPart> {
  const allowed = await fixture.authority.issue('allowed', { hosts: ['a.clients.example'] });
  const wildcard = await fixture.authority.issue('wildcard', { hosts: ['*.clients.example'] });
  return {
    name: 'allowed host names of client certificates',
    args: [
      ...serverArgs(fixture),
      ...['--client-cert-auth', `--trusted-ca-file=${fixture.authority.file}`],
      '--client-cert-allowed-hostname=a.clients.example',
    ],
    cases: [
      { name: 'client with the allowed name', works: true, flags: withCertificate(fixture, allowed) },
      { name: 'client with a matching wildcard', works: true, flags: withCertificate(fixture, wildcard) },
      { name: 'client with another name', works: false, flags: withCertificate(fixture) },
    ],
  };
}

function versionsAndSuites(fixture: TlsFixture): ClientPart[] {
  const suites = ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'];
  return [
    {
      name: 'minimum version TLS 1.3',
      needs37: true,
      args: [...serverArgs(fixture), '--tls-min-version=TLS1.3'],
      cases: [
        { name: 'etcdctl', works: true, flags: [caFlag(fixture)] },
        { name: 'handshake with TLS 1.2', works: false, handshake: { maxVersion: 'TLSv1.2' } },
        { name: 'handshake', works: true, handshake: {} },
      ],
    },
    {
      name: 'maximum version TLS 1.2, and selected cipher suites',
      needs37: true,
      args: [...serverArgs(fixture), '--tls-max-version=TLS1.2', `--cipher-suites=${suites.join(',')}`],
      cases: [
        { name: 'etcdctl', works: true, flags: [caFlag(fixture)] },
        ...['ECDHE-ECDSA-AES256-GCM-SHA384', 'ECDHE-ECDSA-AES128-GCM-SHA256'].map((ciphers) => ({
          name: `handshake with ${ciphers}`,
          works: true,
          handshake: { ciphers },
        })),
        {
          name: 'handshake with another cipher suite',
          works: false,
          handshake: { ciphers: 'ECDHE-ECDSA-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' },
        },
      ],
    },
  ];
}

function autoTls(fixture: TlsFixture): ClientPart {
  return {
    name: 'self-signed certificate',
    logsNothing: true,
    args: ['--auto-tls'],
    cases: [
      { name: 'client without verification', works: true, flags: [transport, skipVerify] },
      { name: 'client with another CA', works: false, flags: [caFlag(fixture)] },
    ],
  };
}
