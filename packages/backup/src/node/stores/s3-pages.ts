import { unescape as unescapeQuery } from 'node:querystring';
import type { S3Client, S3Request, S3Result } from './s3-client.ts';
import { storeError } from './store-error.ts';
import { textOf } from './xml.ts';

/** Yields the pages of a listing. `nextQuery` returns the parameters that ask for the page after the given one. */
export async function* pagesOf(
  client: S3Client,
  request: S3Request,
  nextQuery: (xml: string) => Record<string, string>,
): AsyncGenerator<S3Result> {
  const seen = new Set<string>();
  for (let position = {}; ;) {
    const page = await client.call({ ...request, query: { ...request.query, ...position } });
    yield page;
    if (textOf(page.xml, 'IsTruncated') !== 'true') return;
    position = nextQuery(page.xml);
    const marker = Object.values(position).join('');
    if (marker === '' || seen.has(marker)) {
      throw client.failure(request, storeError('the server has cut the listing and does not continue it'));
    }
    seen.add(marker);
  }
}

/** Returns a function that reads keys from the elements of a page. Some servers ignore the request to encode keys. */
export function keyReader(page: string): (xml: string, name: string) => string {
  if (textOf(page, 'EncodingType') !== 'url') return textOf;
  return (xml, name) => unescapeQuery(textOf(xml, name).replaceAll('+', ' '));
}
