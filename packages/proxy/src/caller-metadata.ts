import type { Metadata, RequestMetadata } from '@quorate/transport';

/** The transport sets these headers itself on every call. */
const transportHeaders = new Set([
  'content-type',
  'te',
  'user-agent',
  'grpc-timeout',
  'grpc-encoding',
  'grpc-accept-encoding',
]);

/** When the cache has this number of lists, it is cleared. */
const cachedMax = 1024;
/** A list with more characters is not cached. */
const cachedLengthMax = 8192;

/**
 * Selects the metadata that the proxy forwards: the user of the caller and its requirements. Calls with equal metadata
 * get the same list, so that the client to the servers can reuse the encoded headers.
 */
export class CallerMetadata {
  /** Calls on one connection often have the same headers object, which finds its metadata here. */
  private readonly byHeaders = new WeakMap<Metadata, RequestMetadata>();
  private readonly byContent = new Map<string, RequestMetadata>();

  forwardedMetadata(headers: Metadata): RequestMetadata {
    let found = this.byHeaders.get(headers);
    if (found === undefined) {
      found = this.deduplicate(
        headers.entries().filter(([name]) => !transportHeaders.has(name) && !name.startsWith(':')),
      );
      this.byHeaders.set(headers, found);
    }
    return found;
  }

  private deduplicate(list: RequestMetadata): RequestMetadata {
    if (list.reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0) > cachedLengthMax) return list;
    const content = JSON.stringify(list);
    const cached = this.byContent.get(content);
    if (cached !== undefined) return cached;
    if (this.byContent.size >= cachedMax) this.byContent.clear();
    this.byContent.set(content, list);
    return list;
  }
}
