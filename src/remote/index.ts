export { deleteSentSamples } from './agent.ts';
export { RemoteReader } from './read/remote_reader.ts';
export type { RemoteStorageSettings } from './settings.ts';
export { RemoteWriter } from './write/remote_writer.ts';
