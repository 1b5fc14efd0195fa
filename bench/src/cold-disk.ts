// Measures writes beside a list and a hash, while the system has no page in its cache and a read takes a millisecond.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { scratchDir } from '@quorate/harness';
import type { Case, Figure } from './cases.ts';
import { startLoad } from './kubernetes-cases.ts';
import { type ServerKind, startServer } from './servers.ts';

const slowdisk = fileURLToPath(new URL('../../conformance/.bin/slowdisk', import.meta.url));

async function measure(kind: ServerKind, directory: string): Promise<Figure[]> {
  const server = await startServer(kind, { isSecure: false, directoryOf: () => directory });
  const load = startLoad([server], ['--pods=10000', '--patient']);
  const figures: Figure[] = [];
  try {
    await load.run();
    for (const phase of ['hash', 'list'] as const) {
      // This drops the cache of the file.
      closeSync(openSync(`${directory}/data/member/snap/db`, 'r'));
      const { listMs, p50, p99 } = await load.run(phase);
      for (const [name, value] of Object.entries({ time: listMs, 'writes p50': p50, 'writes p99': p99 }))
        figures.push({ name: `cold ${phase} ${name}`, value, unit: 'ms' });
    }
    return figures;
  } finally {
    load.stop();
    await server.stop();
  }
}

export const coldDiskCase: Case = {
  name: 'cold',
  meaning: 'one member with 10,000 pods on a slow disk',
  async runKind(kind) {
    const mountPoint = scratchDir('mount');
    const disk = spawn(slowdisk, [scratchDir('disk'), mountPoint], { stdio: ['pipe', 'pipe', 'inherit'] });
    const exited = once(disk, 'exit');
    await Promise.race([once(disk.stdout, 'data'), exited]);
    if (disk.exitCode !== null) throw new Error('the slow disk needs FUSE and the rights of root');
    return measure(kind, mkdtempSync(`${mountPoint}/`)).finally(() => disk.stdin.end() && exited);
  },
};
