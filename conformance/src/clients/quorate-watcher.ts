// Watches a prefix with @quorate/client, which resumes a watch by itself. watcher.ts describes the arguments and the
// output.
import { connect } from '@quorate/client';
import { errorText } from '../support/text.ts';

const [endpoint = '', prefix = '', revision = ''] = process.argv.slice(2);
const watch = connect(`http://${endpoint}`).watch({ prefix }, { fromRevision: Number(revision) });
try {
  for await (const event of watch) console.log(`event ${event.revision}`);
} catch (error) {
  console.log(`error ${errorText(error)}`);
}
