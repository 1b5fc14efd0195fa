const chunkBits = 12;
const chunkLength = 1 << chunkBits;

/**
 * This list grows without copying its elements. A single array would block the event loop for a tenth of a second when
 * it grows at ten million elements.
 */
export class ChunkedList<Element> {
  private readonly chunks: Element[][] = [];
  private last: Element[] = [];
  length = 0;

  push(element: Element): void {
    if ((this.length++ & (chunkLength - 1)) === 0) {
      this.last = [];
      this.chunks.push(this.last);
    }
    this.last.push(element);
  }

  at(index: number): Element {
    return (this.chunks[index >>> chunkBits] as Element[])[index & (chunkLength - 1)] as Element;
  }
}
