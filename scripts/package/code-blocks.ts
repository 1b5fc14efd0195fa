/** Returns the JavaScript and TypeScript blocks of a Markdown text, including those in lists. */
export function codeBlocks(text: string) {
  const blocks = text.matchAll(/^ *```([cm]?[jt]s|javascript|typescript)\b[^\n]*\n(.*?)^ *```/gms);
  return [...blocks].map(([, language = '', code = '']) => ({ code, isTypeScript: /ts$|^type/.test(language) }));
}
