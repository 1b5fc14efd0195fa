import { useState } from 'preact/hooks';
import { type ByteString, displayName, fromEditedName, fromText } from '../../gateway/bytes.ts';
import { saveKey } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { CodeField } from '../value/code-field.tsx';
import { useLanguage } from '../value/syntax.tsx';

interface CreateDialogProps {
  /** The key starts with it, as a suggestion. */
  readonly prefix: ByteString;
  readonly onClose: () => void;
  readonly onCreated: (key: ByteString) => void;
}

export function CreateDialog({ prefix, onClose, onCreated }: CreateDialogProps) {
  const { gateway, notices } = useDashboard();
  const [name, setName] = useState(displayName(prefix));
  const [value, setValue] = useState('');
  const [seconds, setSeconds] = useState('');
  const [language, setLanguage] = useLanguage(name, '', value);
  const create = async () => {
    const key = fromEditedName(name, prefix);
    const ttl = Number(seconds);
    const lease = ttl > 0 ? (await gateway.call('lease/grant', { TTL: ttl })).ID : undefined;
    const result = await saveKey(gateway, key, fromText(value), { baseRevision: 0, lease });
    if (!result.saved) {
      if (lease !== undefined) await gateway.call('lease/revoke', { ID: lease });
      throw new Error('This key exists already. Choose another name, or edit it.');
    }
    notices.show('The key is created');
    onCreated(key);
  };
  return (
    <ActionDialog title="Create a key" action="Create" wide onAction={create} onClose={onClose}>
      <TextField label="Key" code value={name} onInput={setName} required />
      <CodeField label="Value" text={value} onInput={setValue} language={language} onLanguage={setLanguage} />
      <TextField
        label="Expires after seconds (optional)"
        type="number"
        min={1}
        max={9000000000}
        value={seconds}
        onInput={setSeconds}
      />
    </ActionDialog>
  );
}
