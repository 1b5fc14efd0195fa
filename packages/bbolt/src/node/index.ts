import { NodeClock, NodeDisk } from '@quorate/base/node';
import { Database, type DatabaseOptions } from '@quorate/bbolt';

/**
 * Opens the database in this file, or creates it.
 * @throws CodedError of the database and of the disk
 */
export function openDatabase(path: string, options: DatabaseOptions = {}): Promise<Database> {
  return Database.open({ disk: new NodeDisk(), clock: new NodeClock() }, path, options);
}
