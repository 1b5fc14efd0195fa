/** Encodes with the standard alphabet and padding. */
export const encodeBase64 = (bytes: Uint8Array): string => bytes.toBase64();

/**
 * Decodes base64 as etcd's gateway does. The function uses the URL-safe alphabet if the text contains `-` or `_`, and
 * otherwise the standard alphabet. Padding with `=` is optional, and is allowed only if the length of the text is a
 * multiple of four. Line ends are skipped.
 * @returns undefined when the text is not base64.
 */
export function decodeBase64(text: string): Uint8Array | undefined {
  const alphabet = text.includes('-') || text.includes('_') ? 'base64url' : 'base64';
  const isPadded = text.length % 4 === 0;
  const data = text.includes('\n') || text.includes('\r') ? text.replace(/[\r\n]/g, '') : text;
  if (isPadded ? data.length % 4 !== 0 : data.endsWith('=')) return undefined;
  // The standard method would skip these characters too.
  if (data.includes(' ') || data.includes('\t') || data.includes('\f')) return undefined;
  try {
    return Uint8Array.fromBase64(data, { alphabet });
  } catch {
    return undefined;
  }
}
