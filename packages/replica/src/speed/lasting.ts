/** A difference in speed counts after this number of election timeouts. One long pause or sync is over by then. */
const lastingElections = 3;

/** Tells which findings have held in every round for a while. */
export class Lasting<Key> {
  private readonly lastingMs: number;
  private sinceMs = new Map<Key, number>();

  constructor(electionMs: number) {
    this.lastingMs = lastingElections * electionMs;
  }

  /** Tells whether the last round had any finding, lasting or not. */
  get hasFindings(): boolean {
    return this.sinceMs.size > 0;
  }

  /** Takes the findings of one round, and returns those that last. */
  update(findings: readonly Key[], nowMs: number): Key[] {
    this.sinceMs = new Map(findings.map((key) => [key, this.sinceMs.get(key) ?? nowMs]));
    return findings.filter((key) => nowMs - (this.sinceMs.get(key) as number) >= this.lastingMs);
  }
}
