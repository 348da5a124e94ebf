export { deleteSentSamples } from './agent.ts';
export type { RemoteStorageSettings } from './settings.ts';
export { RemoteWriter } from './write/remote_writer.ts';
