import type { Checkpoint, Run } from './checkpoints.ts';
import {
  after,
  allPositions,
  byStart,
  earlier,
  firstPassing,
  follows,
  later,
  mainOf,
  type Position,
  positionOf,
  type Span,
} from './positions.ts';
import type { Leaf, RecordLeaves, StoredRecord } from './record-leaves.ts';

/** The databases of one history. */
export interface Databases {
  readonly sources: readonly RecordLeaves[];
  readonly checkpoints: readonly Checkpoint[];
}

/** A span whose records one run has completely, or a gap with the leaves that may have some of its records. */
type Piece = Span & ({ readonly run: Run } | { readonly run?: undefined; readonly leaves: Leaf[] });

/**
 * The records of a checkpoint and all later ones. Records never change, so other leaves of the same history fill the
 * holes. But a compaction removes a tombstone together with its put, so leaves from before and after a compaction do
 * not give a right state together.
 */
export class History {
  readonly finished: number;
  readonly scheduled: number;
  private readonly pieces: Piece[] = [];

  constructor(base: Checkpoint | undefined, databases: Databases) {
    this.finished = base?.finished ?? 0;
    this.scheduled = base?.scheduled ?? 0;
    const runs = base?.runs ?? [];
    const holes = [...runs, { from: allPositions.to }].map(({ from: to }, i) => ({
      from: runs[i - 1]?.to ?? allPositions.from,
      to,
    }));
    const leaves = leavesIn(holes, databases.sources);
    const covers = new Covers(this.coversOf(databases, leaves), base?.mark !== undefined);
    for (const [i, hole] of holes.entries()) {
      for (const piece of covers.fill(hole)) this.pieces.push(piece);
      const run = runs[i];
      if (run !== undefined) this.pieces.push({ from: run.from, to: run.to, run });
    }
    const { pieces } = this;
    for (const leaf of leaves) {
      for (let i = firstPassing(pieces, ({ to }) => to > leaf.from); (pieces[i]?.from ?? leaf.to) < leaf.to; i++) {
        const piece = pieces[i] as Piece;
        if (piece.run === undefined) piece.leaves.push(leaf);
      }
    }
  }

  /** The last revision whose end is known. */
  get lastComplete(): number {
    return mainOf((this.pieces.at(-1) as Piece).from) - 1;
  }

  /** The last revision that any record shows. */
  get lastSeen(): number {
    let last = this.lastComplete;
    for (const { position } of this.records(last, Infinity)) last = mainOf(position);
    return Math.max(last, this.scheduled);
  }

  /** Returns the spans in which records may be missing, after one revision and up to another one. */
  gaps(afterRevision: number, lastRevision: number): Span[] {
    return this.piecesIn(afterRevision, lastRevision).filter(({ run }) => run === undefined);
  }

  /** Yields the records after one revision and up to another one, in ascending order. */
  *records(afterRevision: number, lastRevision: number): Generator<StoredRecord> {
    for (const piece of this.piecesIn(afterRevision, lastRevision)) {
      const records = piece.run === undefined ? mergeLeaves(piece.leaves) : recordsOfRun(piece.run, piece.from);
      for (const record of records) {
        if (record.position >= piece.to) break;
        if (record.position >= piece.from) yield record;
      }
    }
  }

  private piecesIn(afterRevision: number, lastRevision: number): Piece[] {
    const span = { from: after(afterRevision), to: lastRevision === Infinity ? allPositions.to : after(lastRevision) };
    return this.pieces.map((piece) => clip(piece, span)).filter(({ from, to }) => from < to);
  }

  /** Returns the runs that have all records which the base needs within their spans. */
  private coversOf({ checkpoints }: Databases, leaves: readonly Leaf[]): Run[] {
    const dense = (run: Run, compacted: number) =>
      clip(run, { from: after(Math.max(compacted, this.scheduled)), to: run.source.limit ?? allPositions.to });
    const ofCheckpoints = checkpoints.flatMap(({ runs, finished, scheduled }) => {
      const isAlike = [finished, scheduled, this.finished].every((revision) => revision === this.scheduled);
      return runs.map((run) =>
        isAlike ? clip(run, { from: 0n, to: run.source.limit ?? allPositions.to }) : dense(run, scheduled),
      );
    });
    const ofLeaves = leaves
      .filter(({ isWhole }) => isWhole)
      .map(({ from, to, source, id, denseFrom }) =>
        dense({ from: later(from, positionOf(denseFrom)), to, source, ids: [id] }, source.compacted),
      );
    return [...ofCheckpoints, ...ofLeaves].filter(({ from, to }) => from < to).sort(byStart);
  }
}

const clip = <Clipped extends Span>(one: Clipped, { from, to }: Span): Clipped => ({
  ...one,
  from: later(one.from, from),
  to: earlier(one.to, to),
});

function leavesIn(holes: readonly Span[], sources: readonly RecordLeaves[]): Leaf[] {
  const open = holes.filter(({ from, to }) => from < to);
  const leaves: Leaf[] = [];
  for (const source of sources) {
    for (const leaf of source.all())
      if ((open[firstPassing(open, ({ to }) => to > leaf.from)]?.from ?? leaf.to) < leaf.to) leaves.push(leaf);
  }
  return leaves.sort(byStart);
}

/** Fills holes in ascending order, each time with the run that reaches furthest. */
class Covers {
  private readonly runs: readonly Run[];
  private readonly isStrict: boolean;
  private next = 0;
  private best: Run | undefined;

  /** @param isStrict a leaf that begins with the next revision does not prove that the revision before it has ended */
  constructor(runs: readonly Run[], isStrict: boolean) {
    this.runs = runs;
    this.isStrict = isStrict;
  }

  fill(hole: Span): Piece[] {
    const pieces: Piece[] = [];
    for (let from = hole.from; from < hole.to; from = (pieces.at(-1) as Piece).to) {
      for (let run = this.runs[this.next]; run !== undefined && run.from <= from; run = this.runs[++this.next])
        if (run.to > (this.best?.to ?? 0n)) this.best = run;
      const { best } = this;
      if (best !== undefined && best.to > from) pieces.push({ from, to: earlier(best.to, hole.to), run: best });
      else pieces.push({ from, to: earlier(this.runs[this.next]?.from ?? hole.to, hole.to), leaves: [] });
    }
    // A hole without any cover is a lost page, however short its span is.
    if (this.isStrict || pieces.length === 1) return pieces;
    return pieces.filter(({ run, from, to }) => run !== undefined || !follows(from - 1n, to));
  }
}

function* recordsOfRun({ source, ids }: Run, from: Position): Generator<StoredRecord> {
  for (let i = firstPassing(ids, (id) => (source.leaf(id) as Leaf).to > from); i < ids.length; i++)
    yield* source.records(ids[i] as number);
}

/** Yields each record of overlapping leaves once, except the puts that a compaction has removed from one of them. */
function* mergeLeaves(ascending: readonly Leaf[]): Generator<StoredRecord> {
  let open: { readonly leaf: Leaf; readonly records: StoredRecord[] }[] = [];
  for (let next = 0; next < ascending.length || open.length > 0;) {
    const heads = open.map(({ records }) => records.at(-1) as StoredRecord);
    const position = heads.reduce((lowest, head) => earlier(lowest, head.position), allPositions.to);
    const leaf = ascending[next];
    if (leaf !== undefined && leaf.from <= position) {
      next++;
      open.push({ leaf, records: trustedRecords(leaf).reverse() });
    } else {
      const copies = heads.filter((head) => head.position === position);
      const record = copies.find(({ isVerified }) => isVerified) ?? (copies[0] as StoredRecord);
      const isRemoved = open.some((one, i) => one.leaf.isWhole && heads[i]?.position !== position);
      if (record.isTombstone || !isRemoved) yield record;
      for (const { records } of open) if (records.at(-1)?.position === position) records.pop();
    }
    open = open.filter(({ records }) => records.length > 0);
  }
}

/** Only its neighbours confirm the revision of a tombstone without a checksum. */
function trustedRecords({ source, id }: Leaf): StoredRecord[] {
  return source.records(id).filter(({ position, isTombstone, isVerified }, i, all) => {
    if (!isTombstone || isVerified || all.length === 1) return true;
    return follows(all[i - 1]?.position ?? 0n, position) || follows(position, all[i + 1]?.position ?? 0n);
  });
}
