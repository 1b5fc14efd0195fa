import { createElement } from 'react';

// biome-ignore lint/style/noDefaultExport: Next.js reads the default export.
export default function Layout({ children }) {
  return createElement('html', null, createElement('body', null, children));
}
