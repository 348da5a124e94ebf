/** A file of Prometheus does not hold what its format says. The caller adds which file. */
export class DamageError extends Error {
  override readonly name = 'DamageError';
}

/** Receives damage that a reader skips. `where` is a block or a file. */
export type OnDamage = (where: string, reason: string) => void;

/** The reason to report for damaged or unreadable data. Rethrows any other error. */
export function damageText(error: unknown): string {
  if (error instanceof DamageError || (error instanceof Error && 'syscall' in error)) return error.message;
  throw error;
}
