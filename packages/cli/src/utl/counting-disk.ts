import type { DiskFile, OpenOptions } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import type { Progress } from '../command-line/progress.ts';

/** Shows the progress of work that reads or writes files. */
export class CountingDisk extends NodeDisk {
  private readonly kind: 'read' | 'written';
  private readonly progress: Progress;
  private bytes = 0;
  /** The number of bytes at the end of the work, or an estimate. */
  expectedBytes = 0;

  constructor(kind: 'read' | 'written', progress: Progress) {
    super();
    this.kind = kind;
    this.progress = progress;
  }

  override async open(name: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(name, options);
    if (this.kind === 'written') {
      const write = file.write.bind(file);
      file.write = async (chunks, position) => {
        await write(chunks, position);
        for (const chunk of chunks) this.count(chunk.length);
      };
      return file;
    }
    const read = file.read.bind(file);
    file.read = async (target, position) => this.count(await read(target, position));
    const readSync = file.readSync.bind(file);
    file.readSync = (target, position) => this.count(readSync(target, position));
    return file;
  }

  private count(bytes: number): number {
    this.bytes += bytes;
    this.progress.report(this.bytes, Math.max(this.bytes, this.expectedBytes));
    return bytes;
  }
}
