import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import type { PrismEditor } from 'prism-code-editor';
import { SelectField } from '../shell/fields.tsx';
import { useLoad } from '../shell/load.tsx';
import type { createCodeEditor } from './code-editor.ts';
import { type Language, languageNames, SyntaxWarning } from './syntax.tsx';

interface TextProps {
  readonly text: string;
  readonly language: Language;
  readonly onInput: (text: string) => void;
}

interface CodeFieldProps extends TextProps {
  readonly label: string;
  /** Undefined if the user cannot choose a language. */
  readonly onLanguage: ((language: Language) => void) | undefined;
}

/** The editor highlights the whole text after each input, and has an element for each line. */
const highlightedCharactersMax = 100_000;
const highlightedLinesMax = 3_000;

function HighlightedText({
  id,
  create,
  text,
  language,
  onInput,
}: TextProps & { readonly id: string; readonly create: typeof createCodeEditor }) {
  const parent = useRef<HTMLDivElement>(null);
  const editor = useRef<PrismEditor>(null);
  useLayoutEffect(() => {
    if (parent.current === null) return;
    const created = create(parent.current, { value: text, language });
    created.textarea.id = id;
    editor.current = created;
    return () => created.remove();
  }, []);
  useLayoutEffect(() => editor.current?.on('update', (value) => onInput(value)), [onInput]);
  useLayoutEffect(() => editor.current?.setOptions({ language }), [language]);
  return <div ref={parent} />;
}

/**
 * Edits a text with highlighting. A text area replaces the editor if the text is long or the editor cannot be loaded.
 */
export function CodeField({ label, onLanguage, ...props }: CodeFieldProps) {
  const { text, language, onInput } = props;
  const id = useId();
  const { state } = useLoad(async () => (await import('./code-editor.ts')).createCodeEditor, []);
  const isLong = text.length > highlightedCharactersMax || text.split('\n').length > highlightedLinesMax;
  return (
    <div class="code-field">
      <div class="toolbar">
        <label for={id} class="grow">
          {label}
        </label>
        {onLanguage && <SelectField label="Syntax" value={language} onChange={onLanguage} options={languageNames} />}
      </div>
      {isLong || state.status === 'failed' ? (
        <>
          <textarea
            id={id}
            value={text}
            onInput={(event) => onInput(event.currentTarget.value)}
            spellcheck={false}
            autocomplete="off"
          />
          <p class="quiet">
            {isLong ? 'This text is too long for highlighting.' : 'The highlighting cannot be loaded.'}
          </p>
        </>
      ) : state.status === 'ready' ? (
        <HighlightedText id={id} create={state.value} {...props} />
      ) : (
        <p class="message quiet">Loading…</p>
      )}
      <SyntaxWarning text={text} language={language} />
    </div>
  );
}
