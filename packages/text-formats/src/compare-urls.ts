// The dashboard runs these functions in a browser, so they cannot use the parser of urls.ts.

const ipv4Host = String.raw`127(\.\d+){3}|0\.0\.0\.0`;
const ipv6Host = String.raw`\[([0:]*:(0*1)?|[0:]*:ffff:(${ipv4Host}))\]`;
const loopbackUrl = new RegExp(String.raw`^https?://([^/]*@)?(localhost\.?|${ipv4Host}|${ipv6Host})(:\d*)?/?$`, 'i');

/** Tells whether a URL names the machine of whoever uses it, as `localhost` does. */
export const isLoopbackUrl = (url: string): boolean => loopbackUrl.test(url);

/** Compares the texts of two lists of URLs, in any order. */
export const areSameUrls = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((url) => other.includes(url));
