/** Lets two members find out whether they have the same secret, without sending the secret. */
export interface Secret {
  /** Returns undefined if this member can only verify. */
  sign(text: string): string | undefined;
  verify(text: string, signature: string): boolean;
}
