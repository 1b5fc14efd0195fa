export interface Revision {
  main: number;
  sub: number;
  tombstone: boolean;
}

/** This reference model of the index keeps every revision of every key in plain arrays. */
export class ReferenceIndex {
  readonly keys = new Map<string, Revision[]>();

  at(key: string, main: number): Revision | undefined {
    const found = (this.keys.get(key) ?? []).filter((revision) => revision.main <= main).at(-1);
    return found === undefined || found.tombstone ? undefined : found;
  }

  compact(atMain: number): Revision[] {
    const dropped: Revision[] = [];
    for (const [key, revisions] of this.keys) {
      const last = revisions.filter((revision) => revision.main <= atMain).at(-1);
      const kept = revisions.filter(
        (revision) =>
          revision.main > atMain ||
          (revision === last && (!revision.tombstone || revision.main === atMain)) ||
          (revision.tombstone && revision.main === atMain),
      );
      dropped.push(...revisions.filter((revision) => !kept.includes(revision)));
      if (kept.length === 0) this.keys.delete(key);
      else this.keys.set(key, kept);
    }
    return dropped;
  }
}
