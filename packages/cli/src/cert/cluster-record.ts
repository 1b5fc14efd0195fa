import type { Validity } from '@quorate/base';

/** Each port of a member has its own CA, so that no client can act as a member. */
export type Port = 'client' | 'peer';
export const ports: readonly Port[] = ['client', 'peer'];

export interface Authority {
  /** Counts the CAs of a port, from 1. */
  readonly generation: number;
  readonly pem: string;
  /** The path is relative to the cluster folder, unless the user has brought the CA. */
  readonly keyFile: string;
  /** The further certificates in the file that the user has brought. No member trusts them. */
  readonly issuers?: readonly string[];
}

/** The CAs of a port. `signer` signs the certificates, and the other CA belongs to the last step of a replacement. */
export type Authorities =
  | { readonly step: 'finished'; readonly signer: Authority; readonly retired?: Authority }
  | { readonly step: 'started'; readonly signer: Authority; readonly next: Authority }
  | { readonly step: 'switched'; readonly signer: Authority; readonly previous: Authority };

export interface Certificate extends Validity {
  readonly port: Port;
  /** The generation of the CA that has signed the certificate. */
  readonly generation: number;
  /** The serial number in hexadecimal. */
  readonly serial: string;
  readonly pem: string;
}

export interface Address {
  /** The URLs of the member have the first host. Its certificates are valid for all hosts. */
  readonly hosts: readonly [string, ...string[]];
  readonly ports: Readonly<Record<Port, number>>;
}

interface HolderFields {
  readonly name: string;
  /** The last certificate of a port is the current one. Earlier ones stay for a revocation. */
  readonly certificates: readonly Certificate[];
}

export interface Member extends HolderFields, Address {
  readonly kind: 'member';
  /** The member never forms a new cluster. */
  readonly joins: boolean;
  /** The member comes from a cluster without TLS, and its peer URL still begins with `http`. */
  readonly usesHttp: boolean;
}

export interface User extends HolderFields {
  readonly kind: 'user';
  /** The certificate has no common name. It admits a connection, and identifies no user of the cluster. */
  readonly isAnonymous: boolean;
  /** Counts the certificates of this user. It is missing before the first one. */
  readonly issued?: number;
}

/** The owner of keys and certificates. Each holder has a folder. */
export type Holder = Member | User;

/**
 * Everything that the commands know about a cluster, except for the keys. A command replaces the record in one step,
 * and then derives the other files from it. So the next command completes an interrupted one.
 */
export interface ClusterRecord {
  readonly format: 1;
  readonly validityMs: number;
  /** The paths on the members' machines. `{name}` stands for the name of the member. */
  readonly configDir: string;
  readonly dataDir: string;
  /** The settings of the members enable authentication when they form the cluster. Missing means false. */
  readonly hasInitialAuth?: boolean;
  readonly joinToken: string;
  /** The serial numbers of the users are derived from it. Missing means the join token. */
  readonly serialSecret?: string;
  readonly authorities: Readonly<Record<Port, Authorities>>;
  /** The lists are in DER, because etcd reads no other form, and then in base64. */
  readonly revocationLists: Readonly<Record<Port, string>>;
  readonly holders: readonly Holder[];
  readonly revoked: readonly Holder[];
}

export const membersOf = ({ holders }: ClusterRecord): Member[] => holders.filter((each) => each.kind === 'member');

export const portsOf = ({ kind }: Holder): readonly Port[] => (kind === 'member' ? ports : ['client']);

export const currentCertificate = ({ certificates }: Holder, port: Port): Certificate | undefined =>
  certificates.findLast((each) => each.port === port);

export function trustedAuthorities(authorities: Authorities): Authority[] {
  switch (authorities.step) {
    case 'finished':
      return [authorities.signer];
    case 'started':
      return [authorities.signer, authorities.next];
    case 'switched':
      return [authorities.previous, authorities.signer];
    default:
      return authorities satisfies never;
  }
}

/** Returns the revoked certificates of a port, in the order of their revocation. */
export const revokedCertificates = ({ revoked }: ClusterRecord, port: Port): Certificate[] =>
  revoked.flatMap(({ certificates }) => certificates).filter((each) => each.port === port);

export const folderOf = ({ kind, name }: Holder): string => `${kind}s/${name}`;

/** Returns the name of a holder's certificate and key, without `.crt` or `.key`. */
export const pairName = ({ kind }: Holder, port: Port): string =>
  port === 'peer' ? 'peer' : kind === 'member' ? 'server' : 'client';

export const pairPath = (holder: Holder, port: Port): string => `${folderOf(holder)}/${pairName(holder, port)}`;

export const withHolder = (record: ClusterRecord, holder: Holder): ClusterRecord => ({
  ...record,
  holders: record.holders.some(({ name }) => name === holder.name)
    ? record.holders.map((each) => (each.name === holder.name ? holder : each))
    : [...record.holders, holder],
});
