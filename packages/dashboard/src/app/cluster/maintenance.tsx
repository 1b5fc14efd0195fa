import { useState } from 'preact/hooks';
import { unlessFails } from '../../gateway/errors.ts';
import type { Examination } from '../monitor/examine-cluster.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { ActionDialog, useCloseSignal } from '../shell/action-dialog.tsx';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { formatBytes } from '../shell/format.ts';
import { saveFile } from '../shell/save-file.ts';
import { noSubject, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { AddMemberDialog } from './add-member-dialog.tsx';
import { downloadSnapshot } from './snapshot.ts';

function CompactDialog({ revision, ...callbacks }: DialogCallbacks & { readonly revision: number }) {
  const { gateway } = useDashboard();
  const [typed, setTyped] = useState(String(revision));
  const chosen = Number(typed);
  const ask = (): Question => ({
    action: 'Compact',
    isDangerous: true,
    confirmation: 'compact',
    write: (signal) => gateway.call('kv/compaction', { revision: chosen, physical: true }, { signal }),
    async isApplied(signal) {
      const request = { key: btoa('health'), revision: chosen - 1, count_only: true };
      return (await unlessFails('ErrGRPCCompacted', gateway.call('kv/range', request, { signal }))) === undefined;
    },
    notice: `The history before revision ${typed} is removed`,
  });
  return (
    <WriteDialog title="Compact the history" subject={noSubject} ask={ask} {...callbacks}>
      <p>
        This removes the old versions of all keys before the revision. Nobody can read them again. The current keys
        stay.
      </p>
      <TextField label="Revision" type="number" min={1} max={revision} value={typed} onInput={setTyped} required />
    </WriteDialog>
  );
}

function SnapshotDialog({ onClose }: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [progress, setProgress] = useState<{ readonly received: number; readonly total: number }>();
  const signal = useCloseSignal();
  return (
    <ActionDialog
      title="Download a snapshot"
      action="Download"
      isLocal
      onClose={onClose}
      onAction={async () => {
        const onProgress = (received: number, total: number) => setProgress({ received, total });
        saveFile('snapshot.db', await downloadSnapshot(gateway, onProgress, signal));
      }}
    >
      <p>
        The snapshot has all keys, users and roles. <code>etcdutl snapshot restore</code> makes a new cluster from it.
      </p>
      {gateway.service.value === 'local' && (
        <p class="message warning">Without a quorum, the snapshot may lack the latest changes.</p>
      )}
      {progress && (
        <div>
          <progress aria-label="Download" value={progress.received} max={progress.total} />
          <p class="quiet">
            {formatBytes(progress.received)} of {formatBytes(progress.total)}
          </p>
        </div>
      )}
    </ActionDialog>
  );
}

type OpenDialog = 'add' | 'compact' | 'snapshot';

/** The actions for the whole cluster. */
export function Maintenance({ examination }: { readonly examination: Examination }) {
  const revision = Math.max(0, ...examination.view.responders.map(({ now }) => now.revision));
  const [open, setOpen] = useState<OpenDialog>();
  const props = { onClose: () => setOpen(undefined), onDone: useDashboard().monitor.refresh };
  return (
    <div class="toolbar">
      <ActionButton needs="administrator" onClick={() => setOpen('add')}>
        Add member…
      </ActionButton>
      <ActionButton needs="administrator" onClick={() => setOpen('compact')}>
        Compact…
      </ActionButton>
      <ActionButton needs="administrator" isLocal onClick={() => setOpen('snapshot')}>
        Snapshot…
      </ActionButton>
      {open === 'add' && <AddMemberDialog {...props} examination={examination} />}
      {open === 'compact' && <CompactDialog {...props} revision={revision} />}
      {open === 'snapshot' && <SnapshotDialog {...props} />}
    </div>
  );
}
