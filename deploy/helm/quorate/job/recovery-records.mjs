// Keeps the state of recoveries in a ConfigMap that is no part of the release, so that a rollback does not reset it.
import { create, getConfigMap, getStatefulSet, patchConfigMap } from './kubernetes.mjs';
import { retryCall } from './retry.mjs';

/** @typedef {import('./recovery.mjs').State} State */

const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value)]));

/** @param {string} setName */
export function recoveryRecords(setName) {
  const name = `${setName}-recoveries`;
  return {
    /** @returns {Promise<State>} */
    async load() {
      const [set, records] = await retryCall(() => Promise.all([getStatefulSet(setName), getConfigMap(name)]));
      return {
        ...mapValues(records?.data ?? {}, JSON.parse),
        set: set && { replicas: set.spec.replicas, createdMs: Date.parse(set.metadata.creationTimestamp) },
      };
    },
    /** @param {Omit<State, 'set'>} change */
    async save(change) {
      const data = mapValues(change, JSON.stringify);
      await retryCall(
        async () => (await create('configmaps', { metadata: { name }, data })) ?? patchConfigMap(name, data),
      );
    },
  };
}
