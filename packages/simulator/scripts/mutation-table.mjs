// Realistic bugs, each as a change of the built product. The simulator must detect each of them within its number of
// seeds; see mutations.mjs.
//
// `edits` replace text in a module of the build. The text must occur exactly once. When it does not, the product has
// changed and the mutation needs an update.
import { allRequests } from './mutations/all-requests.mjs';
import { autopilotModel } from './mutations/autopilot-model.mjs';
import { backupModel } from './mutations/backup-model.mjs';
import { client } from './mutations/client.mjs';
import { clientModel } from './mutations/client-model.mjs';
import { consensus } from './mutations/consensus.mjs';
import { disks } from './mutations/disks.mjs';
import { durability } from './mutations/durability.mjs';
import { histories } from './mutations/histories.mjs';
import { leases } from './mutations/leases.mjs';
import { limits } from './mutations/limits.mjs';
import { membership } from './mutations/membership.mjs';
import { permissions } from './mutations/permissions.mjs';
import { readers } from './mutations/readers.mjs';
import { replicaModel } from './mutations/replica-model.mjs';
import { slowMembers } from './mutations/slow-members.mjs';
import { snapshots } from './mutations/snapshots.mjs';
import { space } from './mutations/space.mjs';
import { store } from './mutations/store.mjs';
import { watches } from './mutations/watches.mjs';

/** @type {import('./mutations/edit.mjs').Mutation[]} */
export const mutations = [
  ...durability,
  ...consensus,
  ...store,
  ...watches,
  ...readers,
  ...leases,
  ...snapshots,
  ...membership,
  ...permissions,
  ...client,
  ...clientModel,
  ...replicaModel,
  ...autopilotModel,
  ...histories,
  ...space,
  ...limits,
  ...backupModel,
  ...slowMembers,
  ...disks,
  ...allRequests,
];
