import dns from 'node:dns';

/**
 * At most this many lookups of the process occupy threads of Node's pool, which leaves two of its four threads to
 * files. The others wait here, where they can be cancelled.
 */
export const systemLookupsMax = 2;

const waiting = new Set<() => Promise<void>>();
let running = 0;

/** Returns the addresses that the system's library finds. The signal drops a lookup that has not begun. */
export function systemLookup(name: string, signal: AbortSignal): Promise<string[]> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const start = async (): Promise<void> => {
      waiting.delete(start);
      running++;
      try {
        resolve((await dns.promises.lookup(name, { all: true })).map(({ address }) => address));
      } catch (error) {
        reject(error);
      }
      running--;
      void waiting.values().next().value?.();
    };
    signal.addEventListener('abort', () => {
      waiting.delete(start);
      reject(signal.reason);
    });
    if (running < systemLookupsMax) void start();
    else waiting.add(start);
  });
}
