import { homedir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { messageOf } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import { parseEncryption } from './s3-encryption.ts';
import { targetError } from './store-error.ts';

export interface S3Target {
  readonly kind: 's3';
  readonly bucket: string;
  /** Is empty or ends with a slash. */
  readonly prefix: string;
  /** Asks the server to encrypt a new file. */
  readonly encryptionHeaders: Readonly<Record<string, string>>;
}

export type Target = { readonly kind: 'directory'; readonly directory: string } | S3Target;

const expected = 'use a directory or s3://BUCKET/PREFIX';

/** No message repeats more of a URL than its scheme, because the rest may hold a password. */
export function parseTarget(target: string): Target {
  if (target.trim() === '') throw targetError(`the target is empty: ${expected}`);
  if (printable(target) !== target) throw targetError('the target contains a control character, such as a line break');
  // A shell does not expand the tilde in `--to=~/backup`.
  if (/^~(?:$|[\\/])/.test(target)) return { kind: 'directory', directory: homedir() + target.slice(1) };
  // A scheme of one letter is a Windows drive.
  const [, scheme, slashes, rest = ''] = /^\s*([a-z][a-z0-9+.-]+):(\/*)(.*)$/i.exec(target) ?? [];
  const kind = scheme?.toLowerCase();
  if (kind === 's3') {
    if (slashes === '' || slashes === '/') throw targetError(`the target needs two slashes after "s3:": ${expected}`);
    return parseS3(rest);
  }
  if (kind === 'file' && slashes !== '') return { kind: 'directory', directory: directoryOfUrl(target) };
  if (kind === undefined || !slashes?.startsWith('//')) return { kind: 'directory', directory: target };
  const hint = kind.startsWith('http') ? ', and set AWS_ENDPOINT_URL to the address of the server' : '';
  throw targetError(`the scheme "${kind}" of the target is not supported: ${expected}${hint}`);
}

/** As in the AWS CLI, the prefix is literal text without percent-encoding. */
function parseS3(rest: string): S3Target {
  // A secret key may contain slashes.
  if (/^[^/]*(@|:.*@)/.test(rest)) {
    throw targetError('the target must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  const { path, query } = splitQuery(rest);
  const [bucket, ...folders] = path.split('/').filter((part) => part !== '');
  if (bucket === undefined) throw targetError(`the target names no bucket: ${expected}`);
  if (!/^[a-z0-9][\w.-]*$/i.test(bucket)) {
    throw targetError('the target has an invalid bucket name: the address of a server belongs in AWS_ENDPOINT_URL');
  }
  if (folders.includes('.') || folders.includes('..'))
    throw targetError('the prefix of the target contains "." or ".."');
  const prefix = folders.map((folder) => `${folder}/`).join('');
  return { kind: 's3', bucket, prefix, encryptionHeaders: parseEncryption(new URLSearchParams(query)) };
}

/**
 * A prefix may contain a question mark. It begins a query only before a parameter of the encryption, or before a last
 * `NAME=VALUE`.
 */
function splitQuery(rest: string): { readonly path: string; readonly query: string } {
  const start = rest.search(/\?(?:(?:[^?]*&)?sse(?:[-_=&]|$)|[^/?]*=[^/]*$)/i);
  return start < 0 ? { path: rest, query: '' } : { path: rest.slice(0, start), query: rest.slice(start) };
}

function directoryOfUrl(url: string): string {
  if (/^\s*file:\/\/[^/]*@/i.test(url)) throw targetError('the target must not contain credentials');
  try {
    return fileURLToPath(url.replace(/[?#]/g, encodeURIComponent));
  } catch (error) {
    throw targetError(`the target is not a URL of the form file:///DIRECTORY: ${messageOf(error)}`);
  }
}
