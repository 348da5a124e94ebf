export type { ImportDeps } from './deps.ts';
export { ImportMemory } from './import_memory.ts';
export { ImportThread } from './import_thread.ts';
export { InheritedDirectory, prometheusModifiedMs } from './inherited_directory.ts';
export { openServers, type Servers } from './servers.ts';
export { StateStore } from './state_store.ts';
export { Takeover } from './takeover.ts';
