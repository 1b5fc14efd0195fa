/** Remembers the size of the log at its compactions, to limit by bytes what stays in memory. */
export class SizeMarks {
  private marks: { readonly index: number; readonly bytes: number }[] = [];

  /** @param bytes the size of all entries up to `index` */
  add(index: number, bytes: number): void {
    this.marks.push({ index, bytes });
  }

  /** Returns the last marked index after which the log has at least this size, or 0. */
  indexBefore(sizeBytes: number): number {
    const end = this.marks.at(-1)?.bytes ?? 0;
    return this.marks.findLast(({ bytes }) => end - bytes >= sizeBytes)?.index ?? 0;
  }

  /** Returns the first marked index after which the log has at most this size, or 0 if the whole log has. */
  indexWithin(sizeBytes: number): number {
    const end = this.marks.at(-1)?.bytes ?? 0;
    return end <= sizeBytes ? 0 : (this.marks.find(({ bytes }) => end - bytes <= sizeBytes)?.index ?? 0);
  }

  dropBefore(index: number): void {
    this.marks = this.marks.filter((mark) => mark.index >= index);
  }
}
