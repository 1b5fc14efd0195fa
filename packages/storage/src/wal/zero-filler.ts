import { type DiskFile, lacksSpace } from '@quorate/base';

const pieceBytes = 128 * 1024;
const pageBytes = 4096;
const zeros = new Uint8Array(pieceBytes);
/** If the writes are longer on average, writing every byte twice costs more than it saves. */
const shortWriteBytes = 8 * 1024;
/** The moving average covers about this many writes. The filling begins only after as many writes. */
const recentWrites = 16;

/**
 * Writes zeros into a segment ahead of short writes, in the background. The log then writes into blocks that already
 * exist. Such a write changes no metadata of the file, so its sync is cheaper (bench/wal.ts measures it). The content
 * of the file does not change: it is zero after the last record in any case, and the log depends on that.
 */
export class ZeroFiller {
  private readonly file: DiskFile;
  private readonly size: number;
  private readonly onFailure: (error: unknown) => void;
  /** The filler has written zeros up to `filled`, and the log has written records up to `reserved`. */
  private filled = 0;
  private reserved = 0;
  private wanted = 0;
  /** The bytes before this position may have no blocks yet. */
  private gapEnd = 0;
  private isFull = false;
  private writes = 0;
  private averageBytes = 0;
  private isStopped = false;
  private piece: { readonly from: number; readonly written: Promise<void> } | undefined;

  /**
   * @param size the end of the segment
   * @param onFailure is called after a failed write or sync. A full disk only stops the filling, because the log may
   * still fit.
   */
  constructor(file: DiskFile, size: number, onFailure: (error: unknown) => void) {
    this.file = file;
    this.size = size;
    this.onFailure = onFailure;
  }

  /**
   * Reserves `[start, end)` for the log. The log must call this before it writes there.
   * @returns a promise to wait for first, when zeros are being written to the same place.
   */
  reserve(start: number, end: number): Promise<void> | undefined {
    this.reserved = end;
    this.writes = Math.min(this.writes + 1, recentWrites);
    this.averageBytes += (end - start - this.averageBytes) / this.writes;
    return this.piece !== undefined && end > this.piece.from ? this.piece.written : undefined;
  }

  /** The log can grow by this size without new blocks. */
  get allocatedBytes(): number {
    return this.reserved < this.gapEnd ? 0 : Math.max(0, (this.piece?.from ?? this.filled) - this.reserved);
  }

  get hasShortWrites(): boolean {
    return this.writes === recentWrites && this.averageBytes <= shortWriteBytes;
  }

  /** Writes the next piece if the log will soon need it. */
  fillAhead(): void {
    if (this.hasShortWrites && this.filled - this.reserved <= pieceBytes / 2) this.fillPiece();
  }

  /**
   * Writes pieces up to `end`, so that the log can continue on a disk that others fill.
   * @param position the end of the log
   */
  fillUpTo(position: number, end: number): void {
    this.reserved = Math.max(this.reserved, position);
    this.isFull = false;
    this.wanted = end;
    if (this.reserved < this.gapEnd) [this.filled, this.gapEnd] = [0, 0];
    if (Math.max(this.filled, this.reserved) < end) this.fillPiece();
  }

  private fillPiece(): void {
    if (this.piece !== undefined || this.isStopped || this.isFull) return;
    // The gap lets the next write of the log begin without waiting. A full disk needs the blocks in it too.
    const gapBytes = this.wanted > this.reserved ? 0 : shortWriteBytes;
    const from = Math.max(this.filled, Math.ceil((this.reserved + gapBytes) / pageBytes) * pageBytes);
    if (gapBytes > 0 && from > this.filled) this.gapEnd = from;
    this.filled = Math.min(from + pieceBytes, this.size);
    if (from < this.filled) this.piece = { from, written: this.write(from, this.filled) };
  }

  /** Stops the filling and resolves when no write is running. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.piece?.written;
  }

  private write(from: number, end: number): Promise<void> {
    const failed = (error: unknown) => {
      this.filled = from;
      this.isFull = lacksSpace(error);
      if (this.isFull) return;
      this.isStopped = true;
      this.onFailure(error);
    };
    const written = this.file.writeAndDatasync([zeros.subarray(0, end - from)], from);
    return written.catch(failed).then(() => {
      this.piece = undefined;
      if (this.filled < this.wanted) this.fillPiece();
    });
  }
}
