import { etcdserverpb, GrpcStatus, writeVarint } from '@quorate/api';
import { allocateUnsafe, type Clock, copyBytes, Deferred } from '@quorate/base';
import type { BackendSnapshot } from '@quorate/storage';
import type { StreamCall } from '@quorate/transport';
import type { EndCall } from '../auth/access.ts';
import { reportRefusal } from '../calls/call-refusals.ts';
import { failCall } from '../calls/responses.ts';
import type { Digest } from '../contracts/member-deps.ts';
import { fieldLength } from './header-bytes.ts';

export interface SnapshotStreamsDeps {
  readonly clock: Clock;
  readonly openSnapshot: () => Promise<BackendSnapshot>;
  /** Calls `end` if the caller loses its access. Returns a function that ends the guard. */
  readonly guard: (call: StreamCall, end: EndCall) => () => void;
  readonly storageVersion: () => string;
  readonly sha256: () => Digest;
}

export interface SnapshotLimits {
  /**
   * The limit of concurrent streams. Each one prevents the reuse of database pages and needs some hundred KiB of
   * memory.
   */
  readonly streamsMax: number;
  /** The stream fails when the client reads nothing for this time. Otherwise the database would grow without end. */
  readonly stallMs: number;
}

export const defaultSnapshotLimits: SnapshotLimits = { streamsMax: 32, stallMs: 5 * 60_000 };

/** The number of bytes in one message. The value is the same as in etcd. */
const chunkBytes = 32 * 1024;

interface Reader {
  readonly call: StreamCall;
  /** The client has cancelled the call, or has lost its access. */
  hasEnded: boolean;
  /** Ends the current wait for the client. */
  wake: () => void;
}

/**
 * Streams a consistent copy of the database to clients. It reads the database only as fast as the client reads the
 * stream.
 */
export class SnapshotStreams {
  private readonly deps: SnapshotStreamsDeps;
  private readonly limits: SnapshotLimits;
  private open = 0;

  constructor(deps: SnapshotStreamsDeps, limits: SnapshotLimits = defaultSnapshotLimits) {
    this.deps = deps;
    this.limits = limits;
  }

  /** Sends the database, and then its SHA-256 hash. */
  async send(call: StreamCall): Promise<void> {
    if (this.open >= this.limits.streamsMax) {
      failCall(call, 'ErrGRPCRequestTooManyRequests', 'snapshots');
      return;
    }
    this.open++;
    const reader: Reader = { call, hasEnded: false, wake() {} };
    const end = () => {
      reader.hasEnded = true;
      reader.wake();
    };
    call.onCancel(end);
    const releaseGuard = this.deps.guard(call, (symbol) => {
      failCall(call, symbol);
      end();
    });
    try {
      const snapshot = await this.deps.openSnapshot();
      try {
        if (!reader.hasEnded) await this.sendAll(reader, snapshot);
      } finally {
        snapshot.close();
      }
    } finally {
      releaseGuard();
      this.open--;
    }
  }

  private async sendAll(reader: Reader, snapshot: BackendSnapshot): Promise<void> {
    const { call } = reader;
    const versionField = encodePart({ version: this.deps.storageVersion() });
    const digest = this.deps.sha256();
    let remaining = snapshot.sizeBytes;
    const send = async (blob: Uint8Array, onSent?: () => void): Promise<boolean> => {
      // The blob is sent as it was read; only the fields around it are encoded.
      const remainingField = encodePart({ remainingBytes: remaining });
      const tag = allocateUnsafe(fieldLength(blob.length) - blob.length);
      tag[0] = 0x1a;
      writeVarint(blob.length, tag, 1);
      const canWrite = call.writeChunks([remainingField, tag, blob, versionField], onSent);
      return canWrite ? !reader.hasEnded : this.waitForReader(reader, (resume) => call.onDrain(resume));
    };
    for await (const chunk of snapshot.chunks()) {
      digest.update(chunk);
      const sent = new Deferred();

      for (let start = 0; start < chunk.length; start += chunkBytes) {
        const blob = chunk.subarray(start, start + chunkBytes);
        remaining -= blob.length;
        if (!(await send(blob, start + chunkBytes >= chunk.length ? sent.resolve : undefined))) return;
      }
      // The next chunk overwrites this one.
      if (!(await this.waitForReader(reader, (resume) => void sent.promise.then(resume)))) return;
    }
    if (await send(copyBytes(digest.finish()))) call.end();
  }

  /**
   * Resolves with true when the event of `subscribe` happens, and with false when the call has ended. Fails the
   * call when its client stalls.
   */
  private waitForReader(reader: Reader, subscribe: (resume: () => void) => void): Promise<boolean> {
    const { call } = reader;
    const { clock } = this.deps;
    return new Promise((resolve) => {
      const timer = clock.setTimer(this.limits.stallMs, () => {
        reportRefusal(call, 'unread-responses');
        call.fail(GrpcStatus.DeadlineExceeded, 'the reader of the snapshot has stalled');
        resolve(false);
      });
      reader.wake = () => {
        timer.cancel();
        resolve(!reader.hasEnded);
      };
      if (reader.hasEnded) reader.wake();
      else subscribe(reader.wake);
    });
  }
}

/** Encodes some fields of a message. The parts of a message are sent in the order of their fields. */
function encodePart(fields: Partial<etcdserverpb.SnapshotResponse>): Uint8Array {
  return copyBytes(etcdserverpb.SnapshotResponse.encode(etcdserverpb.SnapshotResponse.create(fields)));
}
