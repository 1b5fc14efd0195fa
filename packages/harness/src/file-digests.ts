import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Returns a digest for each file of a data directory, except the files of Quorate's locks. */
export function fileDigests(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(
    (name) => !/\.f?lock$/.test(name) && statSync(join(directory, name)).isFile(),
  );
  const digestOf = (name: string) =>
    createHash('sha1')
      .update(readFileSync(join(directory, name)))
      .digest('hex');
  return Object.fromEntries(names.map((name) => [name, digestOf(name)]));
}
