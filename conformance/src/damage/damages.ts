import type { RandomChoices } from '../support/random-choices.ts';
import { type Files, type Fixture, usedBytesOf } from './fixtures.ts';

const blockBytes = 4096;

export interface Damaged {
  readonly files: Files;
  readonly text: string;
  /** The text without its numbers. */
  readonly kind: string;
}

/** Other bytes within a file. */
export interface Patch {
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
}

function choosePath(random: RandomChoices, files: Files): string {
  const share = random.below(100);
  const kind = share < 55 ? /\/db$/ : share < 80 ? /\.wal$/ : share < 90 ? /\.checksums$/ : /\.snap$|quorate\./;
  const paths = [...files.keys()];
  const matching = paths.filter((path) => kind.test(path));
  return random.pick(matching.length > 0 ? matching : paths);
}

/** Applies one damage, or in a third of the cases two or three. */
export function damage(random: RandomChoices, fixture: Fixture): Damaged {
  const files = new Map(fixture.files);
  const texts: string[] = [];
  for (let count = random.pick([1, 1, 1, 1, 2, 3]); count > 0 && files.size > 0; count--) {
    const path = choosePath(random, files);
    const [bytes, text] = damageFile(
      random,
      Buffer.from(files.get(path) as Buffer),
      random.pick(fixture.earlier).get(path),
    );
    if (bytes === undefined) files.delete(path);
    else files.set(path, bytes);
    texts.push(`${path}: ${text}`);
  }
  const kinds = texts.map((text) => text.replace(/^[^:]*[/.]| (at|of byte|to)? ?\d+( bytes)?/g, ''));
  return { files, text: texts.join('; '), kind: [...new Set(kinds)].sort().join('; ') };
}

/** Returns a damage that only changes bytes of the database or the log, as it can happen to open files. */
export function damageInPlace(random: RandomChoices, fixture: Fixture): Damaged & { readonly patches: Patch[] } {
  for (;;) {
    const damaged = damage(random, fixture);
    const changed = [...fixture.files].filter(([path, old]) => damaged.files.get(path)?.equals(old) !== true);
    const isInPlace = ([path, old]: [string, Buffer]) =>
      /\/db$|\.wal$/.test(path) && damaged.files.get(path)?.length === old.length;
    if (changed.length !== 1 || !changed.every(isInPlace) || damaged.text.includes(';')) continue;
    const patches = changed.map(([path, old]) => {
      const bytes = damaged.files.get(path) as Buffer;
      const differs = (byte: number, i: number) => byte !== old[i];
      const position = bytes.findIndex(differs);
      return { path, position, bytes: bytes.subarray(position, bytes.findLastIndex(differs) + 1) };
    });
    return { ...damaged, patches };
  }
}

function damageFile(random: RandomChoices, bytes: Buffer, old: Buffer = Buffer.alloc(0)): [Buffer | undefined, string] {
  const used = Math.max(1, usedBytesOf(bytes));
  const anyBlock = () => blockBytes * random.below(Math.ceil(used / blockBytes));
  const [share, at] = [random.below(100), anyBlock()];
  const end = Math.min(bytes.length, at + blockBytes * random.pick([1, 1, 1, 2, 8]));
  if (share < 4 || bytes.length === 0) return [undefined, 'deleted'];
  if (share < 34) {
    // Headers are a small part of a file, but each of their bits matters.
    const position = Math.min(used - 1, share < 14 ? at + random.below(96) : random.below(used));
    const bit = random.below(8);
    bytes[position] = (bytes[position] as number) ^ (1 << bit);
    return [bytes, `bit ${bit} of byte ${position} flipped`];
  }
  if (share < 56) return [bytes.fill(0, at, end), `bytes ${at} to ${end} zeroed`];
  if (share < 72) {
    const from = anyBlock();
    bytes.copy(bytes, at, from, from + blockBytes);
    return [bytes, `block at ${from} written to ${at}`];
  }
  if (share < 88) {
    old.subarray(at, end).copy(bytes.fill(0, at, end), at);
    return [bytes, `bytes ${at} to ${end} old`];
  }
  if (share < 92) return [old, 'old file'];
  const length = random.pick([at, random.below(used)]);
  return [bytes.subarray(0, length), `cut to ${length} bytes`];
}
