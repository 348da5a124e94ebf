import type { AllParts } from '../parts.ts';

/** A cluster with only the parts and methods that a test needs. Their names and types are checked. */
export function fakeCluster(
  parts: { readonly [Name in keyof AllParts]?: Partial<AllParts[Name]> },
): AllParts {
  return parts as AllParts;
}
