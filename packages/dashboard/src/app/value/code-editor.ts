import 'prism-code-editor/prism/languages/json';
import 'prism-code-editor/prism/languages/yaml';
import 'prism-code-editor/languages/json';
import 'prism-code-editor/languages/yaml';
import { createEditor, type EditorOptions, type PrismEditor } from 'prism-code-editor';
import { defaultKeymap, editHistory, editorCommands } from 'prism-code-editor/commands';

/** Creates the editor. It adds no closing quotes or brackets, and Tab and Escape work as in other fields. */
export function createCodeEditor(parent: HTMLElement, options: Partial<EditorOptions>): PrismEditor {
  const keymap = Object.fromEntries(Object.entries(defaultKeymap).filter(([keys]) => !/tab$/i.test(keys)));
  const editor = createEditor(parent, { wordWrap: true, ...options }, editorCommands(keymap, []), editHistory());
  editor.keyCommandMap.Escape = null;
  return editor;
}
