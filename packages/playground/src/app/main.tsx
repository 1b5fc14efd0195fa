import { ThemeChoice } from '@quorate/dashboard/parts';
import { render } from 'preact';
import { Page } from './panels/page.tsx';
import { Address } from './state/address.ts';
import { AddressContext } from './state/context.ts';
import { handleKey } from './state/keys.ts';

const root = document.getElementById('app');
if (root !== null) {
  const address = new Address(window);
  window.addEventListener('keydown', (event) => handleKey(address.player, event));
  void address.open();
  render(
    <AddressContext.Provider value={address}>
      <Page theme={new ThemeChoice(window)} />
    </AddressContext.Provider>,
    root,
  );
}
