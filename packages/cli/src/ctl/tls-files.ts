import { readFileSync } from 'node:fs';
import { halfPairError, problemOfPair } from '@quorate/tls/node';
import { badArguments } from '../command-line/arguments.ts';
import { systemErrorText } from '../system-error.ts';

/** The paths of the flags `--cert`, `--key` and `--cacert`. */
export interface TlsFiles {
  readonly cert: string | undefined;
  readonly key: string | undefined;
  readonly cacert: string | undefined;
}

/** Says what is wrong with the files, before a failed connection would hide it. */
export function checkTlsFiles({ cert = '', key = '', cacert }: TlsFiles): void {
  const halfPair = halfPairError(cert, key);
  if (halfPair !== undefined) throw badArguments(halfPair.message, { cause: halfPair });
  if (cacert !== undefined) readFile(cacert);
  if (cert === '') return;
  const problem = problemOfPair({ path: cert, content: readFile(cert) }, { path: key, content: readFile(key) });
  if (problem !== undefined) throw badArguments(problem);
}

function readFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw badArguments(`open ${path}: ${systemErrorText(error)}`, { cause: error });
  }
}
