const parameter = 'secret';
const storageKey = 'quorate-link-secret';

/**
 * Returns the secret of the link that `quorate dashboard` has printed. It moves from the address to the storage of the
 * tab, so that a reload keeps it and a copied address does not have it.
 */
export function takeLinkSecret(window: Window): string | undefined {
  const url = new URL(window.location.href);
  const given = url.searchParams.get(parameter)?.match(/^[\w-]+/)?.[0];
  try {
    if (given === undefined) return window.sessionStorage.getItem(storageKey) ?? undefined;
    window.sessionStorage.setItem(storageKey, given);
  } catch {
    // The browser forbids the storage, so the secret stays in the address.
    return given;
  }
  url.searchParams.delete(parameter);
  window.history.replaceState(null, '', url);
  return given;
}
