import type { ReplyTo } from './actor_ref.ts';

/** Answers with the promise's outcome. Buffers that `movedOf` names move to an asker in another thread. */
export function settle<T>(
  promise: Promise<T>,
  replyTo: ReplyTo<T>,
  movedOf?: (value: T) => readonly ArrayBuffer[],
): void {
  promise.then(
    (value) => replyTo.ok(value, movedOf?.(value)),
    (error: unknown) => replyTo.fail(error instanceof Error ? error : new Error(String(error))),
  );
}
