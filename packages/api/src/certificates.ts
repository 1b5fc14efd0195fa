/** A certificate or a CA in the TLS files of a member, or a client's certificate that expires soon. */
export interface MemberCertificate {
  /**
   * It is `client` or `peer`, with `-ca` for the CA file and `-auto` for a certificate that the member has made. It is
   * `user` for the certificate of a client.
   */
  readonly use: string;
  readonly file: string;
  readonly subject: string;
  /** The wall-clock time at which the certificate expires. */
  readonly notAfterMs: number;
  /** The time from which the member warns. It is missing for a CA that nothing is known to use. */
  readonly warningMs?: number | undefined;
}

/**
 * With this header, a request to the JSON gateway runs as the user of its certificate. For
 * `quorate dashboard`, its value is the secret of the link.
 */
export const certificateHeader = 'quorate-certificate';
/** The response to such a request has the name of the user in this header, encoded as a part of a URL. */
export const certificateUserHeader = 'Quorate-Certificate-User';
