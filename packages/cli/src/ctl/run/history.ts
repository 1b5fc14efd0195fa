import { services } from '@quorate/api';
import { repeat, setRefreshableTimer } from '@quorate/base';
import { nodeClock, unrefClock } from '@quorate/base/node';
import { bytes, CompactedError, type KeyValue } from '@quorate/client';
import { textField } from '@quorate/transfer';
import { onlyArgument } from '../../command-line/arguments.ts';
import { exitCodes, type Invocation, SilentExit } from '../../command-line/command.ts';
import { goQuote, hexId } from '../../command-line/go-text.ts';
import { jsonLine } from '../../command-line/output.ts';
import { changedLines } from '../output/changed-lines.ts';
import { type Session, withSession } from '../session.ts';

const { Range } = services.KV.methods;
const progressRequestMs = 50;

/** Prints all revisions of a key that the cluster still has. */
export async function history(invocation: Invocation): Promise<void> {
  const key = onlyArgument(invocation, 'history takes one key');
  await withSession(invocation, async (session) => {
    const { kvs, header } = await session.call(Range, Range.request.create({ key: Buffer.from(key), keysOnly: true }));
    const printer = new HistoryPrinter(session, key, kvs[0]?.modRevision ?? header?.revision ?? 0, kvs.length > 0);
    await printer.printFrom(1).catch((error: unknown) => {
      throw session.failure(error);
    });
    if (printer.printedRevision > 0) return;
    session.program.stderr.write(`There is no change of ${goQuote(key)}.\n`);
    throw new SilentExit(exitCodes.failure);
  });
}

class HistoryPrinter {
  printedRevision = 0;
  private readonly session: Session;
  private readonly key: string;
  private readonly lastRevision: number;
  private readonly exists: boolean;
  private previousValue: Uint8Array | undefined;

  /** @param lastRevision the last change of a key that exists, or else the revision of the cluster */
  constructor(session: Session, key: string, lastRevision: number, exists: boolean) {
    this.session = session;
    this.key = key;
    this.lastRevision = lastRevision;
    this.exists = exists;
  }

  async printFrom(fromRevision: number): Promise<void> {
    try {
      await this.printChanges(fromRevision);
    } catch (error) {
      if (!(error instanceof CompactedError) || error.compactRevision <= fromRevision) throw error;
      const revision = error.compactRevision;
      this.session.program.stderr.write(`Revisions before ${revision} are compacted.\n`);
      // A compaction keeps the version that was current then, but a watch does not send it.
      const oldest = await this.session.client.withValues(bytes).get(this.key, { revision });
      if (oldest !== undefined) this.print(oldest.modRevision, oldest);
      if (this.printedRevision < this.lastRevision) await this.printFrom(revision);
    }
  }

  private async printChanges(fromRevision: number): Promise<void> {
    const watch = this.session.client.withValues(bytes).watch(this.key, { fromRevision });
    let check: Promise<void> | undefined;
    const pause = setRefreshableTimer(unrefClock, this.session.timeoutMs, () => {
      check = this.checkCluster().then(async () => {
        // No event marks the end for a key that does not exist. Old servers do not confirm it either, so that a pause
        // must do.
        if (this.exists) pause.refresh();
        else await watch.close();
      });
      check.catch(() => watch.close());
    });
    const asking = repeat(nodeClock, progressRequestMs, () => watch.requestProgress());
    try {
      for await (const { events, revision } of watch.batches()) {
        for (const event of events) this.print(event.revision, event.current);
        if (revision >= this.lastRevision) return;
        pause.refresh();
      }
      await check;
    } finally {
      pause.cancel();
      asking.cancel();
    }
  }

  /**
   * A watch is silent both while the server reads old revisions and when the server is gone.
   * @throws EtcdError in the second case
   */
  private async checkCluster(): Promise<void> {
    await this.session.client.count(this.key, { timeoutMs: this.session.timeoutMs });
  }

  private print(revision: number, current: KeyValue<Uint8Array> | undefined): void {
    if (revision <= this.printedRevision || revision > this.lastRevision) return;
    this.printedRevision = revision;
    const line =
      this.session.format === 'json' ? this.json(revision, current) : `revision ${revision}: ${this.text(current)}`;
    this.session.program.stdout.write(`${line}\n`);
    this.previousValue = current?.value;
  }

  private json(revision: number, current: KeyValue<Uint8Array> | undefined): string {
    if (current === undefined) return jsonLine({ revision, type: 'DELETE', key: this.key });
    const { version, value } = current;
    const lease = current.lease ? hexId(current.lease) : undefined;
    return jsonLine({ revision, type: 'PUT', key: this.key, ...textField('value', value), version, lease });
  }

  private text(current: KeyValue<Uint8Array> | undefined): string {
    if (current === undefined) return 'deleted';
    const version = `version ${current.version}${current.lease ? `, lease ${hexId(current.lease)}` : ''}`;
    const previous = this.session.program.stdout.isTTY === true ? this.previousValue : undefined;
    const lines = previous && changedLines(previous, current.value);
    if (lines === undefined) return `${version}, ${goQuote(current.value)}`;
    return lines.length === 0 ? `${version}, the same value` : `${version}, changed lines:\n${lines.join('\n')}`;
  }
}
