import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/**
 * Decodes a text file as the Encoding Standard does: UTF-8, or UTF-16 after a byte order mark. Invalid bytes become
 * U+FFFD.
 */
export const textFromFile = (bytes: Uint8Array): string => legacyHookDecode(bytes);

/** Returns the encoding in which {@link textFromFile} reads a file that begins with these bytes. */
export const encodingOf = (bytes: Uint8Array): string => getBOMEncoding(bytes) ?? 'utf-8';
