import { useMemo, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { explain } from '../../gateway/errors.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import { CodeField } from './code-field.tsx';
import { encodingOf, fromEditableText, toEditableText } from './editable.ts';
import { ReviewDialog } from './review-dialog.tsx';
import { SyntaxWarning, useLanguage } from './syntax.tsx';

interface EditorProps {
  /** The version that the user started from. */
  readonly base: KeyValue;
  /** The newest version; undefined if the key is deleted. */
  readonly current: KeyValue | undefined;
  /** The user has saved or discarded the change. */
  readonly onDone: (isSaved: boolean) => void;
}

/** Edits a value. What is typed is kept as a draft until it is saved or discarded. */
export function Editor({ base, current, onDone }: EditorProps) {
  const { drafts } = useDashboard();
  const { key, value, modRevision } = base;
  const encoding = useMemo(() => encodingOf(value), [value]);
  const original = useMemo(() => toEditableText(value, encoding), [value, encoding]);
  const [text, setText] = useState(drafts.get(key)?.text ?? original);
  const [reviewed, setReviewed] = useState<ByteString>();
  const [problem, setProblem] = useState('');
  const [language, setLanguage] = useLanguage(key, original, text);
  const isText = encoding !== 'base64';
  const change = (next: string) => {
    setText(next);
    if (next === original) drafts.delete(key);
    else drafts.set(key, { text: next, base });
  };
  const review = () => {
    try {
      setProblem('');
      setReviewed(fromEditableText(text, encoding));
    } catch (error) {
      setProblem(explain(error));
    }
  };
  const discard = () => {
    drafts.delete(key);
    onDone(false);
  };
  const finishSave = () => {
    // The user may have left during a slow save, and typed more after coming back.
    if (drafts.get(key)?.text === text) drafts.delete(key);
    onDone(true);
  };
  return (
    <div class="editor">
      {current?.modRevision !== modRevision && (
        <p class="message warning" role="status">
          {current === undefined
            ? 'The key was deleted since you began to edit.'
            : `The key has changed since you began to edit, in revision ${current.modRevision}. The review shows the difference.`}
        </p>
      )}
      <CodeField
        label={isText ? 'Value' : 'Value as base64'}
        text={text}
        onInput={change}
        language={isText ? language : 'text'}
        onLanguage={isText ? setLanguage : undefined}
      />
      {problem !== '' && (
        <p class="message error" role="alert">
          {problem}
        </p>
      )}
      <div class="actions">
        <button type="button" onClick={discard}>
          Discard
        </button>
        <button type="button" class="primary" onClick={review} disabled={text === original}>
          Review the change
        </button>
      </div>
      {reviewed !== undefined && (
        <ReviewDialog
          purpose="edit"
          change={{ ...base, value: reviewed }}
          baseRevision={modRevision}
          onDone={finishSave}
          onClose={() => setReviewed(undefined)}
        >
          {isText && <SyntaxWarning text={text} language={language} />}
        </ReviewDialog>
      )}
    </div>
  );
}
