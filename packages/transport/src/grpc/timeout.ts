/**
 * Returns the length of a unit of `grpc-timeout` in milliseconds, or 0 for an unknown unit. `letter` is a character
 * code.
 */
function unitMs(letter: number): number {
  switch (letter) {
    case 0x48: // H
      return 3_600_000;
    case 0x4d: // M
      return 60_000;
    case 0x53: // S
      return 1000;
    case 0x6d: // m
      return 1;
    case 0x75: // u
      return 0.001;
    case 0x6e: // n
      return 0.000_001;
    default:
      return 0;
  }
}

/** Parses a `grpc-timeout` value (1 to 8 digits and a unit) into milliseconds. Returns NaN if it is malformed. */
export function parseGrpcTimeout(text: string): number {
  const digits = text.length - 1;
  if (digits < 1 || digits > 8) return Number.NaN;
  let value = 0;
  for (let i = 0; i < digits; i++) {
    const digit = text.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = value * 10 + digit;
  }
  const unit = unitMs(text.charCodeAt(digits));
  return unit === 0 ? Number.NaN : value * unit;
}

/**
 * Formats a time in milliseconds as a `grpc-timeout` value that is never shorter: in microseconds below a second, else
 * in milliseconds or larger units.
 */
export function formatGrpcTimeout(timeoutMs: number): string {
  if (timeoutMs <= 0) return '0n';
  if (timeoutMs < 1000) return `${Math.ceil(timeoutMs * 1000)}u`;
  if (timeoutMs <= 99_999_999) return `${Math.ceil(timeoutMs)}m`;
  if (timeoutMs <= 99_999_999_000) return `${Math.ceil(timeoutMs / 1000)}S`;
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / 3_600_000))}H`;
}
