// Lets one build at a time change a checkout, for example if `npm test` starts while `npm start` still installs.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** The lock is a socket without a file, because the system frees it when its process is killed. macOS has none. */
const prefixes: Partial<Record<NodeJS.Platform, string>> = { linux: '\0', win32: '\\\\.\\pipe\\' };

/**
 * @param root the checkout
 * @returns a function that releases the lock
 */
export async function lockCheckout(root: string, onWait: () => void): Promise<() => void> {
  const prefix = prefixes[process.platform];
  if (prefix === undefined) return () => {};
  const name = `${prefix}quorate-build-${createHash('sha256').update(realpathSync(root)).digest('hex').slice(0, 32)}`;
  for (let attempt = 0; ; attempt++) {
    // Versions of Node.js pad a shorter name differently.
    const server = createServer().listen(name.padEnd(108, '-'));
    const [error] = await once(server, 'listening').catch((failure) => [failure]);
    // A sandbox may forbid the socket. The build then runs without the lock.
    if (error?.code !== 'EADDRINUSE') return () => void server.close();
    if (attempt === 0) onWait();
    await sleep(200);
  }
}
