// Realistic bugs, each as a change of the product. The simulator must detect each of them within its number of
// seeds; see mutations.ts.
//
// `edits` replace text in a module. The text must occur exactly once. When it does not, the product has
// changed and the mutation needs an update.
import { allRequests } from './mutations/all-requests.ts';
import { autopilotModel } from './mutations/autopilot-model.ts';
import { backupModel } from './mutations/backup-model.ts';
import { client } from './mutations/client.ts';
import { clientModel } from './mutations/client-model.ts';
import { consensus } from './mutations/consensus.ts';
import { disks } from './mutations/disks.ts';
import { durability } from './mutations/durability.ts';
import type { Mutation } from './mutations/edit.ts';
import { histories } from './mutations/histories.ts';
import { leases } from './mutations/leases.ts';
import { limits } from './mutations/limits.ts';
import { membership } from './mutations/membership.ts';
import { permissions } from './mutations/permissions.ts';
import { readers } from './mutations/readers.ts';
import { replicaModel } from './mutations/replica-model.ts';
import { slowMembers } from './mutations/slow-members.ts';
import { snapshots } from './mutations/snapshots.ts';
import { space } from './mutations/space.ts';
import { store } from './mutations/store.ts';
import { watches } from './mutations/watches.ts';

export const mutations: Mutation[] = [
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
