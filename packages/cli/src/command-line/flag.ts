import { durationProblem, formatDuration, goBooleans, parseDurationMs, readGoInteger } from '@quorate/text-formats';

/** A flag of a command. Its kinds have the names that etcd's help texts show. */
export interface Flag {
  readonly name: string;
  /** One letter, for example `w` for `-w`. */
  readonly short?: string;
  readonly kind: 'string' | 'strings' | 'bool' | 'int' | 'uint' | 'uint32' | 'duration';
  /** The text of the default; an empty text, `0` and `false` are not shown in the help. */
  readonly default?: string;
  readonly meaning: string;
  /** The values that the completion of the shell proposes. */
  readonly choices?: readonly string[];
  readonly isRequired?: boolean;
  /** A person who writes one of these unknown names gets this flag as a suggestion. */
  readonly suggestFor?: readonly string[];
}

export function flag(name: string, kind: Flag['kind'], meaning: string, more?: Partial<Flag>): Flag {
  return { name, kind, meaning, ...more };
}

/** Gives each kind its default, and describes its valid values to a person. */
const kinds: Readonly<Record<Flag['kind'], { readonly default: string; readonly expected: string }>> = {
  string: { default: '', expected: 'a value' },
  strings: { default: '', expected: 'a value' },
  bool: { default: 'false', expected: 'true or false' },
  int: { default: '0', expected: 'a whole number' },
  uint: { default: '0', expected: 'a whole number that is not negative' },
  uint32: { default: '0', expected: 'a whole number from 0 to 4294967295' },
  duration: { default: '0s', expected: 'a duration with a unit, such as 500ms, 5s or 1h' },
};

/** The default of a flag as text, also if its definition has none. */
export const defaultOf = (flag: Flag): string => flag.default ?? kinds[flag.kind].default;

export const expectedValue = ({ kind }: Flag): string => kinds[kind].expected;

const quote = (text: string): string => JSON.stringify(text);

/** Returns the error that Go has for a value of this kind, or undefined if the value is valid. */
export function valueProblem(kind: Flag['kind'], text: string): string | undefined {
  switch (kind) {
    case 'string':
    case 'strings':
      return undefined;
    case 'bool':
      return text in goBooleans ? undefined : `strconv.ParseBool: parsing ${quote(text)}: invalid syntax`;
    case 'duration':
      return parseDurationMs(text) === undefined ? durationProblem(text) : undefined;
    case 'int':
    case 'uint':
    case 'uint32': {
      const read = readGoInteger(text, kind);
      if (typeof read !== 'string') return undefined;
      const parser = kind === 'int' ? 'ParseInt' : 'ParseUint';
      return `strconv.${parser}: parsing ${quote(text)}: ${read === 'range' ? 'value out of range' : 'invalid syntax'}`;
    }
    default:
      return kind satisfies never;
  }
}

/** The flags of a command with their values. */
export class FlagValues {
  private readonly flags: ReadonlyMap<string, Flag>;
  private readonly given = new Map<string, string>();

  constructor(flags: readonly Flag[]) {
    this.flags = new Map(flags.map((flag) => [flag.name, flag]));
  }

  /** Sets a flag to a valid text. A list grows with each text. */
  set(name: string, text: string): void {
    const earlier = this.flags.get(name)?.kind === 'strings' ? this.given.get(name) : undefined;
    this.given.set(name, earlier === undefined ? text : `${earlier},${text}`);
  }

  /** Returns true if the command line or the environment contains the flag. */
  isSet(name: string): boolean {
    return this.given.has(name);
  }

  /** Returns the names of the flags that are set, in the order in which they were given. */
  givenNames(): string[] {
    return [...this.given.keys()];
  }

  text(name: string): string {
    const flag = this.flags.get(name);
    if (flag === undefined) throw new TypeError(`the command has no flag ${name}`);
    return this.given.get(name) ?? defaultOf(flag);
  }

  list(name: string): string[] {
    const text = this.text(name);
    return text === '' ? [] : text.split(',');
  }

  isOn(name: string): boolean {
    return goBooleans[this.text(name)] === true;
  }

  /** Returns a revision, a size or a time. Numbers beyond the safe integers become the nearest one. */
  integer(name: string): number {
    const kind = this.flags.get(name)?.kind;
    const read = readGoInteger(this.text(name), kind === 'uint' || kind === 'uint32' ? kind : 'int');
    const value = typeof read === 'string' ? 0 : Number(read.value);
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
  }

  durationMs(name: string): number {
    return parseDurationMs(this.text(name)) ?? 0;
  }

  /** Returns the value as Go prints it. */
  shown(name: string): string {
    const text = this.text(name);
    switch (this.flags.get(name)?.kind) {
      case 'strings':
        return `[${text}]`;
      case 'bool':
        return String(this.isOn(name));
      case 'duration':
        return formatDuration(this.durationMs(name));
      default:
        return text;
    }
  }
}
