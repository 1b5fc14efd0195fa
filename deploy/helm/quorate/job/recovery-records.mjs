// Keeps the state of recoveries in a ConfigMap that is no part of the release, so that a rollback does not reset it.
// The StatefulSet has a copy, because a tool may prune the ConfigMap. A forced upgrade removes only the copy.
import { create, getConfigMap, getStatefulSet, patchConfigMap, patchStatefulSet } from './kubernetes.mjs';
import { retryCall } from './retry.mjs';

/** @typedef {import('./recovery.mjs').State} State */

const annotation = 'quorate-recoveries';
const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value)]));

/** @returns {import('./recovery.mjs').StatefulSet} */
function describeSet({ spec, metadata }) {
  const request = metadata.annotations?.['quorate-recovery-request'];
  return {
    replicas: spec.replicas,
    generation: metadata.generation,
    createdMs: Date.parse(metadata.creationTimestamp),
    request: request && JSON.parse(request),
  };
}

/** @param {string} setName */
export function recoveryRecords(setName) {
  const name = `${setName}-recoveries`;
  async function read() {
    const [set, records] = await retryCall(() => Promise.all([getStatefulSet(setName), getConfigMap(name)]));
    return { set, data: { ...JSON.parse(set?.metadata.annotations?.[annotation] ?? '{}'), ...records?.data } };
  }
  return {
    /** @returns {Promise<State>} */
    async load() {
      const { set, data } = await read();
      return { ...mapValues(data, JSON.parse), set: set && describeSet(set) };
    },
    /** @param {Omit<State, 'set'>} change */
    async save(change) {
      const { set, data: before } = await read();
      const data = { ...before, ...mapValues(change, JSON.stringify) };
      await retryCall(
        async () => (await create('configmaps', { metadata: { name }, data })) ?? patchConfigMap(name, data),
      );
      const annotations = { [annotation]: JSON.stringify(data) };
      if (set !== undefined) await retryCall(() => patchStatefulSet(setName, { metadata: { annotations } }));
    },
  };
}
