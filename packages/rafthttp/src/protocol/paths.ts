/* Only Quorate has these paths. */
export const autopilotPath = '/quorate/autopilot';
export const instancePath = '/quorate/instance';
