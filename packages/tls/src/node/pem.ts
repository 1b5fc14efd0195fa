import { pem } from './certificate-writer.ts';
import { readElements, tags } from './der.ts';

export interface PemBlock {
  readonly label: string;
  readonly bytes: Buffer;
  /** The number of the BEGIN line, counted from 1. */
  readonly line: number;
}

export interface PemText {
  readonly blocks: readonly PemBlock[];
  /** The numbers of the lines that contain `-----BEGIN` but do not start a valid block. */
  readonly ignoredLines: readonly number[];
}

/** Go does not allow the byte order mark, but editors on Windows write it, and `cat` keeps it inside a bundle. */
const beginLine = /^(?:\xef\xbb\xbf)?-----BEGIN (.*)-----[ \t]*$/;

/**
 * Reads the blocks of a PEM text by the rules of Go's `encoding/pem`, which differ from OpenSSL's rules. The BEGIN and
 * END markers each fill a line. Headers, blank lines and spaces may stand between them. All other text is ignored.
 */
export function readPem(content: string | Uint8Array): PemText {
  const lines = Buffer.from(content).toString('latin1').split(/\r?\n/);
  const blocks: PemBlock[] = [];
  const begins = new Set<number>();
  let begin: number | undefined;
  for (const [i, line] of lines.entries()) {
    if (begin !== undefined && line.startsWith('-----END ')) {
      const block = decodeBlock(lines.slice(begin, i + 1));
      if (block !== undefined) {
        blocks.push({ ...block, line: begin + 1 });
        begins.delete(begin);
      }
      begin = undefined;
    }
    if (line.includes('-----BEGIN ')) {
      begin = i;
      begins.add(i);
    }
  }
  return { blocks, ignoredLines: [...begins].map((i) => i + 1) };
}

function decodeBlock([first = '', ...body]: readonly string[]): Omit<PemBlock, 'line'> | undefined {
  const [, label] = beginLine.exec(first) ?? [];
  const last = body.pop() ?? '';
  const end = `-----END ${label}-----`;
  if (label === undefined || !last.startsWith(end) || /[^ \t]/.test(last.slice(end.length))) return undefined;
  const headerCount = body.findIndex((line) => !line.includes(':'));
  const base64 = body
    .slice(Math.max(0, headerCount))
    .join('')
    .replace(/[ \t\r]/g, '');
  // Node.js would skip the characters that are not base64.
  if (base64.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(base64)) return undefined;
  return { label, bytes: Buffer.from(base64, 'base64') };
}

export const isCertificate = ({ label }: PemBlock): boolean => /^(?:X509 |TRUSTED )?CERTIFICATE$/.test(label);

/**
 * Returns the certificates of a certificate file in a form that OpenSSL reads. A file without any is returned as it is,
 * so that the error describes that file.
 */
export function normalizeCertificates(content: Buffer): Buffer {
  const texts = readPem(content)
    .blocks.filter(isCertificate)
    .map(({ label, bytes }) => pem(label, bytes));
  return texts.length === 0 ? content : Buffer.from(texts.join(''));
}

/** The labels of PKCS #8, PKCS #1 and SEC 1, by the tag of the field that follows the version. */
const keyLabels: Readonly<Record<number, string>> = {
  [tags.sequence]: 'PRIVATE KEY',
  [tags.integer]: 'RSA PRIVATE KEY',
  [tags.octetString]: 'EC PRIVATE KEY',
};

/**
 * Returns the first private key of a file in a form that OpenSSL reads. As in Go, the content tells the format of the
 * key, and not the label. A file with an encrypted key or without a key is returned as it is.
 */
export function normalizeKey(content: Buffer): Buffer {
  const block = readPem(content).blocks.find(({ label }) => /(?:^| )PRIVATE KEY$/.test(label));
  const [key] = readElements(block?.bytes);
  const [version, next] = key?.tag === tags.sequence ? readElements(key.content) : [];
  const label = version?.tag === tags.integer && next !== undefined ? keyLabels[next.tag] : undefined;
  return block === undefined || label === undefined ? content : Buffer.from(pem(label, block.bytes));
}

/** Returns the options `cert` and `key` of Node.js for the contents of a certificate file and a key file. */
export function keyPairOptions(cert: Buffer | undefined, key: Buffer | undefined): { cert?: Buffer; key?: Buffer } {
  return { ...(cert && { cert: normalizeCertificates(cert) }), ...(key && { key: normalizeKey(key) }) };
}
