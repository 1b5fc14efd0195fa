import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { messageOf } from '@quorate/base';
import { type Client, connect } from '@quorate/client';
import { sleep, waitUntil } from '@quorate/harness';

const timeoutMs = 180_000;
/** The load leaves processor time for the members and the commands, which share the machine. */
const pauseFactor = 3;
const writesInFlight = 16;

export const filesOf = (folder: string) => ({
  ca: join(folder, 'ca.crt'),
  cert: join(folder, 'client.crt'),
  key: join(folder, 'client.key'),
});

/** Repeats requests, and records those that fail. */
export class Load {
  private readonly counts: number[] = [];
  private readonly failures: string[] = [];
  private readonly loops: (() => Promise<void>)[] = [];
  private readonly clients: Client[] = [];
  private isStopped = false;

  /** Writes with one client, which stays open. */
  addWriter(urls: readonly string[], options: Parameters<typeof connect>[1]): this {
    const client = connect(urls, { ...options, timeoutMs, connectTimeoutMs: timeoutMs });
    this.clients.push(client);
    for (let i = 0; i < writesInFlight; i++) this.add(() => client.put(`load/${i}`, 'value'));
    return this;
  }

  /** Makes a new handshake for each request and never retries, so that a single rejected connection shows. */
  addHandshakes(url: string, folder: string): this {
    return this.add(async () => {
      const files = Object.entries(filesOf(folder)).map(([name, path]) => [name, readFileSync(path)]);
      const options = { ...Object.fromEntries(files), agent: false, signal: AbortSignal.timeout(timeoutMs) };
      const [response] = (await once(get(`${url}/version`, options), 'response')) as [IncomingMessage];
      await once(response.resume(), 'end');
      assert.equal(response.statusCode, 200);
    });
  }

  private add(request: () => Promise<unknown>): this {
    const index = this.counts.push(0) - 1;
    const loop = async () => {
      for (let count = 1; !this.isStopped; count++) {
        const startMs = performance.now();
        await request().catch((error) => this.failures.push(messageOf(error)));
        this.counts[index] = count;
        await sleep(pauseFactor * (performance.now() - startMs) + 1);
      }
    };
    this.loops.push(loop);
    return this;
  }

  /** Waits until each loop has made further requests, and checks that no request has failed. */
  async advance(): Promise<void> {
    const before = [...this.counts];
    const hasAdvanced = () => this.counts.every((count, i) => count >= (before[i] ?? 0) + 3);
    await waitUntil('the load advances', timeoutMs, hasAdvanced);
    assert.deepEqual([...new Set(this.failures)], [], `${this.failures.length} requests have failed`);
  }

  /** Runs the load during `work`. @returns the number of requests */
  async during(work: () => Promise<unknown>): Promise<number> {
    const running = this.loops.map((loop) => loop());
    try {
      await this.advance();
      await work();
      await this.advance();
    } finally {
      this.isStopped = true;
      await Promise.all(this.clients.map((client) => client.close()));
      await Promise.all(running);
    }
    return this.counts.reduce((a, b) => a + b);
  }
}
