import { useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, useCloseSignal } from '../shell/dialog.tsx';
import { formatCount } from '../shell/format.ts';
import { saveFile } from '../shell/save-file.ts';
import { KeyName } from '../shell/text.tsx';
import { decodeFile, parseRecords } from './records.ts';
import { exportKeys, importKeys } from './transfer.ts';

interface ExportDialogProps {
  readonly prefix: ByteString;
  readonly revision: number;
  readonly onClose: () => void;
}

export function ExportDialog({ prefix, revision, onClose }: ExportDialogProps) {
  const { gateway } = useDashboard();
  const [count, setCount] = useState<number>();
  const signal = useCloseSignal();
  return (
    <ActionDialog
      title="Export keys"
      action="Export"
      onClose={onClose}
      onAction={async () => {
        saveFile('keys.jsonl', await exportKeys(gateway, prefix, { revision, signal, onProgress: setCount }));
      }}
    >
      <p>
        This writes {prefix === '' ? 'all keys' : 'the keys with the prefix '}
        {prefix !== '' && <KeyName value={prefix} />}
        {revision > 0 && ` as of revision ${revision}`} to a file with one JSON object in each line.
      </p>
      {count !== undefined && <p role="status">{formatCount(count, 'key')} read</p>}
    </ActionDialog>
  );
}

export function ImportDialog({
  onClose,
  onImported,
}: {
  readonly onClose: () => void;
  readonly onImported: () => void;
}) {
  const { gateway, notices } = useDashboard();
  const [file, setFile] = useState<File>();
  const [written, setWritten] = useState<number>();
  const signal = useCloseSignal();
  return (
    <ActionDialog
      title="Import keys"
      action="Import"
      onClose={onClose}
      onAction={async () => {
        if (file === undefined) throw new Error('Choose a file first.');
        const records = parseRecords(decodeFile(new Uint8Array(await file.arrayBuffer())));
        await importKeys(gateway, records, setWritten, signal).finally(onImported);
        notices.show(`${formatCount(records.length, 'key')} imported`);
      }}
    >
      <p>
        The file has one JSON object with <code>key</code> and <code>value</code> in each line, as the export writes it.
        Keys that exist get the value of the file.
      </p>
      <label class="field">
        <span>File</span>
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      {written !== undefined && <p role="status">{formatCount(written, 'key')} written</p>}
    </ActionDialog>
  );
}
