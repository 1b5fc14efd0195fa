// Bugs of the replica library, which its model test detects.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const replicaModel: Mutation[] = [
  {
    name: 'repeated batch is applied again',
    why: 'A command that the old leader had stored is applied twice.',
    detectedAt: 2,
    edits: [edit('state/node-sessions.ts', 'sequence === session.sequence + 1', 'sequence <= session.sequence + 1')],
  },
  {
    name: 'batch overtakes a lost one',
    why: 'A batch is lost, and the next batch is applied. The commands of the lost batch then count as applied.',
    detectedAt: 1,
    edits: [edit('state/node-sessions.ts', 'sequence === session.sequence + 1', 'sequence > session.sequence')],
  },
  {
    name: 'snapshot lacks the clients',
    why: 'A node that has restored the snapshot applies a retried command a second time.',
    detectedAt: 1,
    edits: [edit('state/cluster-state.ts', 'clients = this.clients.list()', 'clients = []')],
  },
  {
    name: 'read has no barrier',
    why: 'A read does not wait for a confirmation by the leader. So an isolated node returns old state.',
    detectedAt: 1,
    edits: [edit('calls/when-readable.ts', 'loop.linearizableRead({', '((pending) => pending.readable())({')],
  },
  {
    name: 'sent command counts as refused',
    why: 'The error wrongly says that the command cannot be applied. If the caller proposes the command again, it is applied twice.',
    detectedAt: 1,
    edits: [edit('calls/command-sender.ts', 'call.mayBeApplied = true;', '')],
  },
  {
    name: 'wiped node counts as complete',
    why: 'The node votes and acknowledges entries, although it has lost its log.',
    detectedAt: 3,
    edits: [edit('library/open-files.ts', "? 'unverified' :", "? 'complete' :")],
  },
  {
    name: 'applied index does not wait for the log',
    why: 'After a power loss, the stored index is ahead of the log, and the node refuses to start.',
    detectedAt: 40,
    edits: [edit('library/node-parts.ts', 'await this.loop.whenLogDurable();', '')],
  },
  {
    name: 'removed node is disconnected before the sync',
    why: 'After a power loss, the node counts the removed node as a voter again, although it has told that node to stop.',
    test: 'replica/src/simulation/slow-machines.long.test.ts',
    edits: [
      edit(
        'library/node-parts.ts',
        'void this.loop.whenLogDurable().then(onDurable)',
        'void Promise.resolve().then(onDurable)',
      ),
    ],
  },
  {
    name: 'machine with a stored position applies before the sync',
    why: 'After a power loss, the machine has commands that the log of its node lacks.',
    detectedAt: 36,
    edits: [edit('loop/raft-node.ts', 'options.appliesAfterSync !== true', 'true')],
  },
].map((mutation) => ({ ...mutation, name: `replica library: ${mutation.name}`, seeds: 200, model: 'replica' }));
