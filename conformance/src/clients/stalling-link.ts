import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/**
 * A TCP proxy between a client and a member, which delivers only an allowed number of the member's bytes. `ClientProxy`
 * delivers all or nothing, so a fast client could receive its whole backlog before a test blocks the proxy again.
 */
export class StallingLink {
  private readonly server: Server;
  /** Maps the socket of each client to the function that forwards the member's bytes to it. */
  private readonly connections = new Map<Socket, () => void>();
  private allowedBytes = Number.POSITIVE_INFINITY;

  private constructor(memberPort: number) {
    this.server = createServer({ noDelay: true }, (client) => this.accept(client, memberPort));
  }

  static async open(memberPort: number): Promise<StallingLink> {
    const link = new StallingLink(memberPort);
    await once(link.server.listen(0, '127.0.0.1'), 'listening');
    return link;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  get isStalled(): boolean {
    return this.allowedBytes === 0;
  }

  /** Delivers this many further bytes to the client, and then stalls. The client can always send. */
  stallAfter(bytes: number): void {
    this.allowedBytes = bytes;
    for (const forward of this.connections.values()) forward();
  }

  resume(): void {
    this.stallAfter(Number.POSITIVE_INFINITY);
  }

  /** Resets all connections, and discards the bytes that were not delivered. The client can connect again. */
  reset(): void {
    for (const client of this.connections.keys()) client.resetAndDestroy();
  }

  async close(): Promise<void> {
    for (const client of this.connections.keys()) client.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private accept(client: Socket, memberPort: number): void {
    const member = connect({ host: '127.0.0.1', port: memberPort, noDelay: true });
    // Unread bytes stay in the member's socket, so TCP flow control slows the member down.
    const forward = (): void => {
      while (!this.isStalled && client.writable && !client.writableNeedDrain) {
        const chunk: Buffer | null = member.read(Math.min(this.allowedBytes, member.readableLength));
        if (chunk === null) break;
        this.allowedBytes -= chunk.length;
        client.write(chunk);
      }
      // The end of the connection does not pass a stalled link either.
      if (member.destroyed && !this.isStalled) client.destroySoon();
    };
    this.connections.set(client, forward);
    client.pipe(member);
    member.on('readable', forward).on('close', forward);
    client.on('drain', forward).on('close', () => {
      this.connections.delete(client);
      member.destroy();
    });
    // The event `close` follows.
    for (const socket of [client, member]) socket.on('error', () => {});
  }
}
