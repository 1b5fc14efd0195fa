import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { nodeClock, tryWrite, usesSocketInternals } from '@quorate/base/node';
import { LineQueue, type LineTarget, stallMs } from './line-queue.ts';
import { type LineLevel, type LogOutput, queuedBytesMax } from './log-output.ts';

const journalSocket = '/run/systemd/journal/stdout';
/** The datagram socket that etcd uses. It appears in etcd's error text. */
const etcdJournalSocket = '/run/systemd/journal/socket';
const identifier = 'quorate';

/** The numbers of syslog for the levels. */
const priorities: Readonly<Record<LineLevel, number>> = { debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };

/** The header of the journal's stream protocol, sd_journal_stream_fd(3). The journal does not respond to it. */
const header = [
  identifier,
  '', // unit: the journal knows it
  String(priorities.info), // of lines without a prefix
  '1', // lines have a prefix with their priority
  '0', // not forwarded to syslog,
  '0', // the kernel log,
  '0', // the console
  '',
].join('\n');

/** @throws Error if the machine has no journal */
export function checkJournal(path = journalSocket): void {
  if (!existsSync(path)) {
    throw new Error(`can't find journal (dial unixgram ${etcdJournalSocket}: connect: no such file or directory)`);
  }
}

/** Opens the journal of systemd with its stream protocol, because Node has no datagram sockets for paths. */
export function openJournal(path = journalSocket): LogOutput {
  checkJournal(path);
  const queue = new LineQueue(new JournalStream(path), {
    queuedBytesMax,
    gapLine: (lines) => `<${priorities.warn}>${lines} lines are missing: the journal did not take them\n`,
  });
  return {
    get droppedLines() {
      return queue.droppedLines;
    },
    write: (line, level) => {
      const prefix = `<${priorities[level]}>`;
      // The journal stores each line as its own entry, so each line needs the prefix.
      queue.write(`${prefix}${line.trimEnd().replaceAll('\n', `\n${prefix}`)}\n`);
    },
    flush: () => queue.flush(),
  };
}

/** Connects again when the journal has closed the stream. Until then the stream counts as busy, so the lines wait. */
class JournalStream implements LineTarget {
  private readonly path: string;
  private socket: Socket;

  constructor(path: string) {
    this.path = path;
    this.socket = this.connect();
  }

  write(bytes: Uint8Array): number {
    if (this.socket.destroyed) this.socket = this.connect();
    const { socket } = this;
    if (socket.connecting || socket.writableLength > 0 || !socket.writable) return 0;
    if (usesSocketInternals) {
      // Without the buffer of the socket, the queue can also write its lines at the exit.
      const written = tryWrite(socket, bytes);
      // An empty write finds out whether the journal is only slow, or has closed the stream.
      if (written === 0) socket.write('');
      return written;
    }
    socket.write(bytes);
    return socket.errored === null ? bytes.length : 0;
  }

  /** Waits for the last write, which the socket may still have in its buffer. */
  async flush(): Promise<void> {
    if (this.socket.writableLength === 0) return;
    await new Promise<void>((resolve) => {
      const timer = nodeClock.setTimer(stallMs, resolve);
      this.socket.write('', () => resolve(timer.cancel()));
    });
  }

  private connect(): Socket {
    // The journal never sends anything, and may close its direction of the stream at once.
    const socket = connect({ path: this.path, allowHalfOpen: true });
    // An error destroys the socket, and the next write connects again.
    socket.on('error', () => {}).unref();
    socket.write(header);
    return socket;
  }
}
