/** Describes whom a verified certificate belongs to. */
export interface CertificateOwner {
  readonly commonName: string;
  /** The DNS names and the addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  /** The key usages allow a server to present the certificate. */
  readonly mayServe: boolean;
  isValidFor(host: string): boolean;
}
