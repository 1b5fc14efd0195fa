import type { Decompress } from '@quorate/transport';

/** Decompresses gzip with zlib. The result never exceeds `bytesMax`. */
export const gunzip: Decompress = (bytes, bytesMax) => {
  // Few peers compress their messages, so a program does not load zlib at its start.
  const { gunzipSync } = process.getBuiltinModule('node:zlib');
  try {
    return gunzipSync(bytes, { maxOutputLength: Math.max(bytesMax, 1) });
  } catch (error) {
    return (error as { code?: string }).code === 'ERR_BUFFER_TOO_LARGE' ? 'too-large' : 'corrupt';
  }
};
