import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import type { LineLevel, LogOutput } from './log-output.ts';

const journalSocket = '/run/systemd/journal/stdout';
/** The datagram socket that etcd uses. It appears in etcd's error text. */
const etcdJournalSocket = '/run/systemd/journal/socket';
const identifier = 'quorate';
/** The number of bytes that may wait for the journal. Above it, lines are dropped. */
const queuedBytesMax = 1024 * 1024;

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

/** Opens the journal of systemd with its stream protocol, because Node has no datagram sockets for paths. */
export function openJournal(path = journalSocket): LogOutput {
  if (!existsSync(path)) {
    throw new Error(`can't find journal (dial unixgram ${etcdJournalSocket}: connect: no such file or directory)`);
  }
  const socket = connect(path);
  // The stream survives a restart of the journal. If the journal is gone for good, the member must not fail.
  socket.on('error', () => {});
  socket.unref();
  socket.write(header);
  let dropped = 0;
  return {
    write: (line, level) => {
      if (socket.writableLength > queuedBytesMax) {
        dropped++;
        return;
      }
      if (dropped > 0)
        socket.write(`<${priorities.warn}>${dropped} lines are missing: the journal did not take them\n`);
      dropped = 0;
      const prefix = `<${priorities[level]}>`;
      // The journal stores each line as its own entry, so each line needs the prefix.
      socket.write(`${prefix}${line.trimEnd().replaceAll('\n', `\n${prefix}`)}\n`);
    },
    flush: () => new Promise((resolve) => void socket.write('', () => resolve())),
  };
}
