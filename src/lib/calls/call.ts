/** The declaration of a call, which its callers and its handler share. See docs/design/runtime.md. */
import type { SeriesScope } from '../model/index.ts';

export type CallKind = 'workers' | 'control' | 'local';

interface Settings {
  /** Default 5 s. A caller may set another. */
  readonly deadlineMs?: number;
  /** A command waits for a silent node until gossip declares it dead. Other calls give up after a second of silence. */
  readonly isCommand?: boolean;
}

export interface Call<Kind extends CallKind, Request, Result> extends Required<Settings> {
  readonly kind: Kind;
  /** Part of the protocol between nodes, unless the call is local. */
  readonly name: string;
  /** Never set. It makes the compiler check both types. */
  readonly types?: (request: Request, result: Result) => [Request, Result];
}

/** What travels with every call. */
export interface CallContext {
  /** Aborted when the caller cancels or the deadline passes. */
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
  /** The series that the user may see. Undefined: all. */
  readonly scope: SeriesScope | undefined;
}

export type CallOptions = { readonly [Key in keyof CallContext]?: CallContext[Key] | undefined };

/** A call on its way to another thread or node. */
export interface SentCall extends Omit<CallContext, 'signal'> {
  readonly kind: CallKind;
  readonly name: string;
  readonly request: unknown;
}

/** Every worker of a node returns a list of results, and the caller gets them joined. Both types must survive JSON. */
export type WorkerCall<Request, Result> = Call<'workers', Request, Result>;
/** The control thread of a node returns one result. Both types must survive JSON. */
export type ControlCall<Request, Result> = Call<'control', Request, Result>;
/** One thread of this node returns one result; other nodes are refused. Both types must survive a structured clone. */
export type LocalCall<Request, Result> = Call<'local', Request, Result>;

type Declare<Kind extends CallKind> = <Request, Result>(
  name: string,
  settings?: Settings,
) => Call<Kind, Request, Result>;

const defaults = { deadlineMs: 5_000, isCommand: false };
const declarer =
  <Kind extends CallKind>(kind: Kind): Declare<Kind> =>
  (name, settings) => ({ kind, name, ...defaults, ...settings });

export const workerCall: Declare<'workers'> = declarer('workers');
export const controlCall: Declare<'control'> = declarer('control');
export const localCall: Declare<'local'> = declarer('local');

export function sentCall<Request, Result>(
  call: Call<CallKind, Request, Result>,
  request: Request,
  { scope, deadlineMs = call.deadlineMs }: CallOptions,
): SentCall {
  return { kind: call.kind, name: call.name, request, scope, deadlineMs };
}
