/**
 * Ends the activities of a client or an iterator when it closes. An AbortSignal is too slow for the listeners of many
 * thousand watches.
 */
export class Closing {
  private readonly listeners = new Set<() => void>();
  private hasClosed = false;

  get isClosed(): boolean {
    return this.hasClosed;
  }

  /** Calls the listener on `close`, or at once after it. @returns a function that removes the listener */
  add(listener: () => void): () => void {
    if (this.isClosed) listener();
    else this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  close(): void {
    this.hasClosed = true;
    for (const listener of this.listeners) listener();
    this.listeners.clear();
  }
}
