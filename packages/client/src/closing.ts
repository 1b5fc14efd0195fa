/** Ends the activities of a client when it closes. An AbortSignal is too slow for the listeners of many thousand watches. */
export class Closing {
  private readonly listeners = new Set<() => void>();
  private isClosed = false;

  /** Calls the listener when the client closes, at once if it has. @returns a function that removes the listener */
  add(listener: () => void): () => void {
    if (this.isClosed) listener();
    else this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  close(): void {
    this.isClosed = true;
    for (const listener of this.listeners) listener();
    this.listeners.clear();
  }
}
