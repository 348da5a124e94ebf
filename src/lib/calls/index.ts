export type { CallOptions, ControlCall, LocalCall, SentCall, WorkerCall } from './call.ts';
export { controlCall, localCall, workerCall } from './call.ts';
export { Calls, type Gathered } from './calls.ts';
export { CallHandlers, type CallMessage, callThread, type Handler, type Thread } from './handlers.ts';
export { fromJson, toJson } from './results.ts';
