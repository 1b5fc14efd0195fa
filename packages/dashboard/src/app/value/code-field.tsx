import type { RefObject } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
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

function isTooLong(text: string): boolean {
  return text.length > highlightedCharactersMax || text.split('\n').length > highlightedLinesMax;
}

type Selection = ReturnType<PrismEditor['getSelection']>;

/** The text area continues with this state of the editor that it replaces. */
interface Handover {
  readonly selection: Selection;
  readonly hasFocus: boolean;
  /** The state before the input that made the text too long. */
  readonly before: { readonly text: string; readonly selection: Selection };
}

interface AreaProps extends TextProps {
  readonly id: string;
  readonly handover: RefObject<Handover | undefined>;
}

interface HighlightedTextProps extends AreaProps {
  readonly create: typeof createCodeEditor;
  readonly onTooLong: () => void;
}

function HighlightedText({ id, create, text, language, handover, onInput, onTooLong }: HighlightedTextProps) {
  const parent = useRef<HTMLDivElement>(null);
  const editor = useRef<PrismEditor>(null);
  const isComposing = useRef(false);
  const report = useRef((_value: string) => {});
  report.current = (value) => {
    onInput(value);
    // A new element would end the composition of an input method.
    if (!isComposing.current && isTooLong(value)) onTooLong();
  };
  useLayoutEffect(() => {
    if (parent.current === null) return;
    const created = create(parent.current, { value: text, language });
    const { textarea, getSelection } = created;
    textarea.id = id;
    editor.current = created;
    let before = { text, selection: getSelection() };
    textarea.addEventListener('beforeinput', () => {
      before = { text: textarea.value, selection: getSelection() };
    });
    const listeners = new AbortController();
    const listen = (type: string, handler: (event: Event) => void) =>
      parent.current?.addEventListener(type, handler, { capture: true, signal: listeners.signal });
    listen('compositionstart', () => {
      isComposing.current = true;
    });
    listen('compositionend', () => {
      isComposing.current = false;
      report.current(textarea.value);
    });
    // The editor would block the page while it highlights a large pasted text.
    listen('input', (event) => {
      if (!(event as InputEvent).inputType?.startsWith('insertFrom') || !isTooLong(textarea.value)) return;
      event.stopPropagation();
      report.current(textarea.value);
    });
    created.on('update', (value) => report.current(value));
    return () => {
      handover.current = { selection: getSelection(), hasFocus: document.activeElement === textarea, before };
      listeners.abort();
      created.remove();
    };
  }, []);
  useLayoutEffect(() => editor.current?.setOptions({ language }), [language]);
  return <div ref={parent} />;
}

function PlainText({ id, text, handover, onInput }: AreaProps) {
  const area = useRef<HTMLTextAreaElement>(null);
  const firstText = useRef(text);
  useLayoutEffect(() => {
    if (handover.current === undefined) return;
    area.current?.setSelectionRange(...handover.current.selection);
    if (handover.current.hasFocus) area.current?.focus();
  }, []);
  // The browser cannot undo the input that went to the editor, and a paste may have replaced the whole text.
  const undoHandover = (event: KeyboardEvent) => {
    const isUndo = (event.ctrlKey || event.metaKey) && !event.shiftKey && event.key.toLowerCase() === 'z';
    if (!isUndo || area.current === null || handover.current === undefined || text !== firstText.current) return;
    event.preventDefault();
    const { before } = handover.current;
    handover.current = undefined;
    area.current.value = before.text;
    area.current.setSelectionRange(...before.selection);
    onInput(before.text);
  };
  return (
    <textarea
      ref={area}
      id={id}
      value={text}
      onInput={(event) => onInput(event.currentTarget.value)}
      onKeyDown={undoHandover}
      spellcheck={false}
      autocomplete="off"
    />
  );
}

/**
 * Edits a text with highlighting. A text area replaces the editor if the text is long or the editor cannot be loaded.
 * The text area stays when the text becomes short again, because it has the history for undoing.
 */
export function CodeField({ label, onLanguage, ...props }: CodeFieldProps) {
  const { text, language } = props;
  const id = useId();
  const { state } = useLoad(async () => (await import('./code-editor.ts')).createCodeEditor, []);
  const [hasBeenLong, setHasBeenLong] = useState(() => isTooLong(text));
  const handover = useRef<Handover | undefined>(undefined);
  const areaProps = { ...props, id, handover };
  return (
    <div class="code-field">
      <div class="toolbar">
        <label for={id} class="grow">
          {label}
        </label>
        {onLanguage && <SelectField label="Syntax" value={language} onChange={onLanguage} options={languageNames} />}
      </div>
      {hasBeenLong || state.status === 'failed' ? (
        <>
          <PlainText {...areaProps} />
          <p class="quiet">
            {hasBeenLong
              ? `This text ${isTooLong(text) ? 'is' : 'was'} too long for highlighting.`
              : 'The highlighting cannot be loaded.'}
          </p>
        </>
      ) : state.status === 'ready' ? (
        <HighlightedText {...areaProps} create={state.value} onTooLong={() => setHasBeenLong(true)} />
      ) : (
        <p class="message quiet">Loading…</p>
      )}
      <SyntaxWarning text={text} language={language} />
    </div>
  );
}
