export const probingPath = '/raft/probing';

/* Only Quorate has these paths. */
export const autopilotPath = '/quorate/autopilot';
export const instancePath = '/quorate/instance';
export const speedPath = '/quorate/speed';
export const loadPath = '/quorate/load';
export const leaseTimesPath = '/quorate/lease-times';
export const renewalsPath = '/quorate/renewals';
