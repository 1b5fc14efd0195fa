// Watches a prefix with the npm package etcd3, which resumes a watch by itself after the header revision of the last
// response. watcher.ts describes the arguments and the output.
import { Etcd3 } from 'etcd3';

const [endpoint = '', prefix = '', revision = ''] = process.argv.slice(2);
new Etcd3({ hosts: endpoint })
  .watch()
  .prefix(prefix)
  .startRevision(revision)
  .watcher()
  .on('put', (kv) => console.log(`event ${kv.mod_revision}`))
  .on('disconnected', (error) => console.log(`retry ${error.message}`))
  .on('error', (error) => console.log(`error ${error.message}`));
