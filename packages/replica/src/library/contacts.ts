/** This many URLs of nodes that are no known peers are kept. */
const contactsMax = 8;

/** The URLs of nodes whose requests this node has not served. They may take it for a member of their cluster. */
export class Contacts {
  private readonly urls = new Set<string>();

  add(sender: { readonly urls: readonly string[] } | undefined): void {
    for (const url of sender?.urls ?? []) if (this.urls.size < contactsMax) this.urls.add(url);
  }

  take(): string[] {
    const urls = [...this.urls];
    this.urls.clear();
    return urls;
  }
}
