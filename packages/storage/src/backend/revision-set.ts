const ascending = (a: number, b: number): number => a - b;

/** A set of revisions, identified by main revision and code (see revisionCode). */
export class RevisionSet {
  /** Almost every main revision has only one code. */
  private readonly codesOf = new Map<number, number | Set<number>>();
  size = 0;

  has(main: number, code: number): boolean {
    const codes = this.codesOf.get(main);
    return codes === code || (typeof codes === 'object' && codes.has(code));
  }

  add(main: number, code: number): void {
    const codes = this.codesOf.get(main);
    if (codes === undefined) this.codesOf.set(main, code);
    else if (this.has(main, code)) return;
    else if (typeof codes === 'number') this.codesOf.set(main, new Set([codes, code]));
    else codes.add(code);
    this.size += 1;
  }

  delete(main: number, code: number): void {
    if (!this.has(main, code)) return;
    const codes = this.codesOf.get(main);
    if (typeof codes === 'object') codes.delete(code);
    else this.codesOf.delete(main);
    this.size -= 1;
  }

  /** Returns all revisions in ascending order as a flat list: main, code, main, code. */
  sorted(): number[] {
    const pairs: number[] = [];
    for (const main of [...this.codesOf.keys()].sort(ascending)) {
      const codes = this.codesOf.get(main);
      if (typeof codes === 'number') pairs.push(main, codes);
      else for (const code of [...(codes ?? [])].sort(ascending)) pairs.push(main, code);
    }
    return pairs;
  }
}
