import { readFile } from 'node:fs/promises';
import { CodedError, textFromFile } from '@quorate/base';

/** Reads the text in the file that a flag names. @throws CodedError config/start */
export async function readSecretFile(flag: string, path: string): Promise<string> {
  const bytes = await readFile(path).catch((cause: Error) => {
    throw new CodedError('config/start', `cannot read --${flag}: ${cause.message}`, { cause });
  });
  return textFromFile(bytes);
}
