import { etcdserverpb, services } from '@quorate/api';
import { repeat } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { bytes, type Client, type KeyEvent } from '@quorate/client';
import { badArguments, onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { connectDestination } from '../destination.ts';
import { type Session, withSession } from '../session.ts';

const { Put, Txn } = services.KV.methods;
const { PutRequest, DeleteRangeRequest, RequestOp } = etcdserverpb;

const reportMs = 30_000;
const progressMs = 250;

/** Copies the keys of one cluster to another one, and then all changes. It ends only with an error. */
export async function makeMirror(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const destination = onlyArgument(invocation, 'make-mirror takes one destination argument');
  if (flags.isOn('no-dest-prefix') && flags.text('dest-prefix') !== '') {
    throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  const target = await connectDestination(invocation, destination);
  await withSession(invocation, async (session) => {
    const copier = new Copier(session, target);
    const progress = new Progress(program.stderr, 'mirror', keyCount);
    const progressTimer = repeat(nodeClock, progressMs, () => progress.report(copier.total));
    const timer = repeat(nodeClock, reportMs, () => {
      progress.end();
      program.stdout.write(`${copier.total}\n`);
    });
    try {
      await copier.run();
    } catch (error) {
      throw session.failure(error);
    } finally {
      timer.cancel();
      progressTimer.cancel();
      progress.end();
      await target.close();
    }
  });
}

class Copier {
  total = 0;
  private readonly session: Session;
  private readonly target: Client;
  private readonly prefix: Buffer;
  private readonly targetPrefix: Buffer;
  private readonly operationsMax: number;

  constructor(session: Session, target: Client) {
    const { flags } = session;
    this.session = session;
    this.target = target;
    this.prefix = Buffer.from(flags.text('prefix'));
    const targetPrefix = flags.text('dest-prefix');
    this.targetPrefix = flags.isOn('no-dest-prefix') ? Buffer.alloc(0) : Buffer.from(targetPrefix || this.prefix);
    this.operationsMax = Math.max(1, flags.integer('max-txn-ops'));
  }

  async run(): Promise<never> {
    const source = this.session.client.withValues(bytes);
    let fromRevision = this.session.flags.integer('rev');
    if (fromRevision <= 1) {
      const range = source.range({ prefix: this.prefix });
      for await (const { key, keyBytes, value } of range) {
        const request = PutRequest.create({ key: this.renamed(keyBytes ?? Buffer.from(key)), value });
        await this.session.tryCall(this.target, Put, request);
        this.total++;
      }
      fromRevision = range.revision + 1;
    }
    for await (const { events } of source.watch({ prefix: this.prefix }, { fromRevision }).batches()) {
      await this.copyChanges(events);
    }
    throw new ExitError(exitCodes.failure, 'the watch has ended');
  }

  private renamed(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.targetPrefix, key.subarray(this.prefix.length)]);
  }

  /** Writes the changes of each revision in one transaction, if it is not larger than the destination accepts. */
  private async copyChanges(events: readonly KeyEvent<Uint8Array>[]): Promise<void> {
    let operations: etcdserverpb.RequestOp[] = [];
    let revision = 0;
    const commit = async (): Promise<void> => {
      if (operations.length > 0) {
        await this.session.tryCall(this.target, Txn, Txn.request.create({ success: operations }));
      }
      this.total += operations.length;
      operations = [];
    };
    for (const event of events) {
      if (event.revision !== revision || operations.length >= this.operationsMax) await commit();
      revision = event.revision;
      const key = this.renamed(event.keyBytes ?? Buffer.from(event.key));
      operations.push(
        event.type === 'put'
          ? RequestOp.create({ requestPut: PutRequest.create({ key, value: event.current.value }) })
          : RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) }),
      );
    }
    await commit();
  }
}
