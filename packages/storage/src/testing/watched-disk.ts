import {
  type Clock,
  Deferred,
  type DiskFile,
  type DiskOperation,
  type Logger,
  MemoryDisk,
  type Metrics,
  noMetrics,
  type OpenOptions,
  SeededRandom,
  silentLogger,
  utf8FromBytes,
  utf8ToBytes,
} from '@quorate/base';

/** A disk in memory that knows its open files, and can delay or fail one kind of operation. */
export class WatchedDisk extends MemoryDisk {
  private readonly files = new Set<DiskFile>();
  private readonly gates: Map<DiskOperation, Deferred>;

  constructor(isWindows = false) {
    const gates = new Map<DiskOperation, Deferred>();
    super({ isWindows, settle: (operation) => gates.get(operation)?.promise });
    this.gates = gates;
  }

  get openPaths(): string[] {
    return [...this.files].map(({ path }) => path);
  }

  override async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(path, options);
    const close = file.close.bind(file);
    this.files.add(file);
    file.close = () => {
      this.files.delete(file);
      return close();
    };
    return file;
  }

  /** Keeps these operations from ending until the caller calls the result. */
  block(operation: DiskOperation): () => void {
    const gate = new Deferred();
    this.gates.set(operation, gate);
    return gate.resolve;
  }

  /** Fails these operations on the paths with this ending. A call without arguments ends that. */
  fail(operation?: DiskOperation, ending = '', fault: 'fail' | 'no-space' = 'fail'): void {
    this.onOperation = (kind, path) => (kind === operation && path.endsWith(ending) ? fault : undefined);
  }

  /** Loses all that is not synced. */
  losePower(): void {
    this.fail();
    this.files.clear();
    this.crash(new SeededRandom(1), 'synced');
  }

  /** Writes a file durably, and creates its directories. */
  async put(path: string, content: string | Uint8Array = ''): Promise<void> {
    const names = path.split('/').slice(0, -1);
    await this.makeDirectory(names.join('/'));
    const file = await this.open(path, { write: true, create: true });
    await file.truncate(0);
    await file.writeAndDatasync([typeof content === 'string' ? utf8ToBytes(content) : content], 0);
    await file.close();
    for (const i of names.keys()) await this.syncDirectory(names.slice(0, i + 1).join('/'));
  }

  async text(path: string): Promise<string> {
    return utf8FromBytes(await this.readFile(path));
  }
}

/** Returns the dependencies of storage on a new disk. `warnings` gets the messages of warnings and errors. */
export function watchedDeps<Used extends Clock>(clock: Used, disk = new WatchedDisk()) {
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const logger: Logger = { ...silentLogger, warn, error: warn };
  return { disk, clock, logger, metrics: noMetrics as Metrics, random: new SeededRandom(1), warnings };
}

/** Returns a function that tells whether the promise is `pending` or `resolved`, or else the code of its error. */
export function stateOf(promise: Promise<unknown> | undefined): () => string {
  let state = 'pending';
  Promise.resolve(promise).then(
    () => {
      state = 'resolved';
    },
    (error) => {
      state = error.code;
    },
  );
  return () => state;
}
