import { useState } from 'preact/hooks';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, type DialogCallbacks, useCloseSignal } from '../shell/dialog.tsx';
import { Checkbox, TextField } from '../shell/fields.tsx';
import { formatBytes } from '../shell/format.ts';
import { saveFile } from '../shell/save-file.ts';
import { downloadSnapshot } from './snapshot.ts';

function AddMemberDialog(props: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [urls, setUrls] = useState('');
  const [isLearner, setLearner] = useState(true);
  return (
    <ActionDialog
      title="Add a member"
      action="Add"
      onAction={() => gateway.call('cluster/member/add', { peerURLs: urls.trim().split(/[\s,]+/), isLearner })}
      notice="The member is added. Start it now."
      {...props}
    >
      <p>
        This tells the cluster about a new member. Start the member afterwards, with{' '}
        <code>--initial-cluster-state</code> <code>existing</code>.
      </p>
      <TextField
        label="Peer addresses"
        code
        value={urls}
        placeholder="http://10.0.0.4:2380"
        onInput={setUrls}
        required
      />
      <Checkbox
        label="As a learner, which gets the data first and does not vote"
        checked={isLearner}
        onChange={setLearner}
      />
    </ActionDialog>
  );
}

function CompactDialog({ revision, ...props }: DialogCallbacks & { readonly revision: number }) {
  const { gateway } = useDashboard();
  const [typed, setTyped] = useState(String(revision));
  return (
    <ActionDialog
      title="Compact the history"
      action="Compact"
      dangerous
      confirmation="compact"
      onAction={() => gateway.call('kv/compaction', { revision: Number(typed), physical: true })}
      notice={`The history before revision ${typed} is removed`}
      {...props}
    >
      <p>
        This removes the old versions of all keys before the revision. Nobody can read them again. The current keys
        stay.
      </p>
      <TextField label="Revision" type="number" min={1} max={revision} value={typed} onInput={setTyped} required />
    </ActionDialog>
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
export function Maintenance({ revision, onDone }: { readonly revision: number; readonly onDone: () => void }) {
  const [open, setOpen] = useState<OpenDialog>();
  const props = { onClose: () => setOpen(undefined), onDone };
  return (
    <div class="toolbar">
      <ActionButton onClick={() => setOpen('add')}>Add member…</ActionButton>
      <ActionButton onClick={() => setOpen('compact')}>Compact…</ActionButton>
      <ActionButton isLocal onClick={() => setOpen('snapshot')}>
        Snapshot…
      </ActionButton>
      {open === 'add' && <AddMemberDialog {...props} />}
      {open === 'compact' && <CompactDialog {...props} revision={revision} />}
      {open === 'snapshot' && <SnapshotDialog {...props} />}
    </div>
  );
}
