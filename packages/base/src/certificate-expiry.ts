/** The period in which a certificate is valid, in milliseconds since the Unix epoch. */
export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

const warningMsMax = 30 * 86_400_000;
/** Programs renew short-lived certificates before this share of their lifetime is left. */
const warningShare = 0.2;

/** Returns the time from which the log and the doctor warn that a certificate expires. It is a whole second. */
export function expiryWarningMs({ notBeforeMs, notAfterMs }: Validity): number {
  const periodMs = Math.min(warningMsMax, warningShare * Math.max(0, notAfterMs - notBeforeMs));
  return 1_000 * Math.floor((notAfterMs - periodMs) / 1_000);
}
