import { attempt } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { fingerprint, hasFields, isSame, type Path, partAt } from './fingerprint.ts';
import { normalize } from './origins.ts';

export function refusal(path: Path, reason = 'the schema converts or hides a part of it'): InvalidValueError {
  const problem = `update cannot store the change of ${path.join('.') || 'the value'}, because ${reason}`;
  return new InvalidValueError(`${problem}; updateStored changes the stored form`);
}

/** Tells whether a value may contain a date, or a number of seconds or milliseconds since 1970. */
export const hasTime = (value: unknown): boolean =>
  /\b([12]\d{9}|[12]\d{12})\b|\b20\d\d[-/. ]|[-/. ]20\d\d\b/.test(fingerprint(value));

/** A schema may trim a text or change its case. It may sort a list of texts or numbers, and remove duplicates. */
function isNormalized(wanted: unknown, read: unknown): boolean {
  if (!Array.isArray(wanted) || wanted.some((item) => typeof item === 'object'))
    return normalize(wanted) === normalize(read);
  const sorted = wanted.toSorted((a, b) => (a < b ? -1 : 1));
  return [sorted, [...new Set(sorted)], [...new Set(wanted)]].some((form) => isSame(form, read));
}

/** Asks the schema how it reads a stored form. */
export class ReadBack {
  /** The stored objects that hide data, each with the names of its known fields. */
  readonly known = new Map<unknown, Pick<ReadonlySet<string>, 'has'>>();
  readonly parse: (source: string) => unknown;
  private readonly probes = new Map<unknown, unknown[]>();
  private readonly inputs = new Map<string, boolean>();

  constructor(parse: (source: string) => unknown) {
    this.parse = parse;
  }

  /** Tells whether the schema would read a stored field at this path. It ignores a field that it computes. */
  isInput(root: unknown, path: Path, value: unknown): boolean {
    const [object, name = '', shape] = [partAt(root, path.slice(0, -1)), path.at(-1), `${path.length} ${path.at(-1)}`];
    const reads = (field: unknown) => {
      const source = JSON.stringify(root, (_, part) => (part === object ? { ...part, [name]: field } : part));
      return attempt(() => isSame(partAt(this.parse(source), path), value));
    };
    if (!this.inputs.has(shape)) this.inputs.set(shape, reads(value) === true && !reads([[]]));
    return this.inputs.get(shape) === true;
  }

  /** Refuses if a part of the output depends on a field that the output lacks, as after a renaming. */
  checkIndependent(root: unknown, path: Path): void {
    const { known, probes } = this;
    if (!known.has(partAt(root, path.slice(0, -1)))) return;
    function strip(this: unknown, name: string, part: unknown): unknown {
      return known.get(this)?.has(name) === false ? undefined : part;
    }
    const read = (replacer?: typeof strip) => attempt(() => this.parse(JSON.stringify(root, replacer)));
    // The third output shows a random default.
    if (!probes.has(root)) probes.set(root, [read(), read(strip), read()]);
    const [first, bare, again] = (probes.get(root) ?? []).map((output) => partAt(output, path));
    if (bare === undefined || (!isSame(first, bare) && isSame(first, again)))
      throw refusal(path, 'the schema computes it from other fields');
  }

  /** Refuses unless `read`, the output for `root`, equals `wanted` apart from defaults and normalizations. */
  check(root: unknown, wanted: unknown, read: unknown, path: Path = []): void {
    if (isSame(wanted, read)) return;
    const areLists = Array.isArray(wanted) && Array.isArray(read);
    if (wanted === undefined || isNormalized(wanted, read)) this.checkIndependent(root, path);
    else if (areLists ? wanted.length === read.length : hasFields(wanted) && hasFields(read))
      for (const name of new Set([wanted, read].flatMap((one) => Object.keys(one as object))))
        this.check(root, partAt(wanted, [name]), partAt(read, [name]), [...path, name]);
    else throw refusal(path, 'the schema would read it as another value');
  }
}
