/** The names under which the control thread and a worker find each other. */
export const workerName = 'worker';
export const controlName = 'control';
