import { useState } from 'preact/hooks';
import { type ByteString, fromEditedName, fromText, toEditedName } from '../../gateway/bytes.ts';
import { readKey } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import { TextField } from '../shell/fields.tsx';
import { CodeField } from '../value/code-field.tsx';
import { useLanguage } from '../value/syntax.tsx';
import { noSubject, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { createKey } from './create-key.ts';

interface CreateDialogProps {
  /** The key starts with it, as a suggestion. */
  readonly prefix: ByteString;
  readonly onClose: () => void;
  readonly onCreated: (key: ByteString) => void;
}

export function CreateDialog({ prefix, onClose, onCreated }: CreateDialogProps) {
  const { gateway } = useDashboard();
  const [name, setName] = useState(toEditedName(prefix));
  const [value, setValue] = useState('');
  const [seconds, setSeconds] = useState('');
  const [language, setLanguage] = useLanguage(name, '', value);
  const key = fromEditedName(name, prefix);
  const ask = (): Question => ({
    action: 'Create',
    async write(signal) {
      if (!(await createKey(gateway, { key, value: fromText(value), ttlSeconds: Number(seconds) }, signal)))
        throw new Error('This key exists already. Choose another name, or edit it.');
    },
    isApplied: async (signal) => (await readKey(gateway, key, 0, signal)).keyValue?.value === fromText(value),
    notice: 'The key is created',
  });
  return (
    <WriteDialog
      title="Create a key"
      wide
      subject={noSubject}
      ask={ask}
      onClose={onClose}
      onDone={() => onCreated(key)}
    >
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
    </WriteDialog>
  );
}
