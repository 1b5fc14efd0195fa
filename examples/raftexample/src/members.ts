import { utf8FromBytes } from '@quorate/base';
import { type ConfChange, ConfChangeType } from '@quorate/raft';

/** The members in a snapshot. */
export interface MembersSnapshot {
  readonly urls: Readonly<Record<string, string>>;
  readonly removed: readonly string[];
}

/**
 * The members of the cluster and their addresses: a second state machine beside the store. Raft knows only the IDs of
 * its members. The log contains their addresses together with the changes that add them, so that a node finds the
 * others even when its command line is outdated.
 */
export class Members {
  readonly urls = new Map<bigint, string>();
  /** The IDs of removed nodes. They are never used again. */
  readonly removed = new Set<bigint>();

  /** Returns why a change is invalid; undefined when it is valid. */
  rejection({ type, nodeId }: ConfChange): string | undefined {
    if (type !== ConfChangeType.RemoveNode) {
      // A node that lost its disk has forgotten its votes and could vote twice in one term.
      return this.removed.has(nodeId) ? `node ${nodeId} was removed: a new node needs a new id` : undefined;
    }
    if (!this.urls.has(nodeId)) return `there is no node ${nodeId}`;
    return this.urls.size === 1 ? 'the last node cannot be removed' : undefined;
  }

  /** Applies a committed change. @returns false when it is invalid */
  apply(change: ConfChange): boolean {
    if (this.rejection(change) !== undefined) return false;
    const { type, nodeId, context } = change;
    if (type === ConfChangeType.RemoveNode) {
      this.urls.delete(nodeId);
      this.removed.add(nodeId);
    } else {
      this.urls.set(nodeId, utf8FromBytes(context));
    }
    return true;
  }

  snapshot(): MembersSnapshot {
    const urls = Object.fromEntries([...this.urls].map(([id, url]) => [String(id), url]));
    return { urls, removed: [...this.removed].map(String) };
  }

  restore({ urls, removed }: MembersSnapshot): void {
    this.urls.clear();
    for (const [id, url] of Object.entries(urls)) this.urls.set(BigInt(id), url);
    for (const id of removed) this.removed.add(BigInt(id));
  }
}

/** Returns the normalized address of a node, such as `http://127.0.0.1:12379`; undefined when it is invalid. */
export function peerUrl(text: string): string | undefined {
  const url = text.trim().replace(/\/$/, '');
  return /^http:\/\/[^/?#@\s]+:\d+$/.test(url) && URL.canParse(url) ? url : undefined;
}
