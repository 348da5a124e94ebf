/** Reads the variables `TORCHRING_BENCH_NAME`. */

export const variable = (name: string): string | undefined => process.env[`TORCHRING_BENCH_${name}`];

export function pathsIn(name: string): string[] {
  const text = variable(name);
  if (!text) throw new Error(`Set TORCHRING_BENCH_${name} to files or directories; see bench/README.md`);
  return text.split(',');
}

export function numberIn(name: string, byDefault: number, min: number): number {
  const value = Number(variable(name) ?? byDefault);
  if (!(value >= min)) throw new Error(`TORCHRING_BENCH_${name} must be a number of at least ${min}`);
  return value;
}

/** The entries that the variable names, separated by commas. Without it, all. */
export function chosen<T>(all: Readonly<Record<string, T>>, name: string): [string, T][] {
  return (variable(name)?.split(',') ?? Object.keys(all)).map((key) => {
    const found = all[key];
    if (found === undefined)
      throw new Error(`TORCHRING_BENCH_${name}: "${key}" is none of ${Object.keys(all).join(', ')}`);
    return [key, found];
  });
}
